/**
 * The files that a node reads again while it runs, and the check of each. The start, the reload and `slct check` all use
 * these.
 */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { parseSignIn, type SignIn } from "../../api/access/sign-in.ts";
import { parseTokens, type Token } from "../../api/access/tokens.ts";
import type { Certificate } from "../../api/http/http-server.ts";
import { parsePeerKeys, type PeerKey } from "../../cluster/peers/keys.ts";
import { hideSecrets } from "../../sdk/values/errors.ts";

export interface Reading<T> {
  readonly value: T;
  /** A node starts in spite of these, with an alarm. `slct check` refuses them. */
  readonly problems: readonly string[];
  /** The new value is of no use to any client or peer, so it does not replace the one in use. */
  readonly isUseless?: boolean;
}

/** @throws Error if a node cannot start with these texts. No message shows a secret. */
export type Reader<T> = (texts: readonly string[], nowMs: number) => Reading<T>;

export interface TokensFile {
  readonly tokens: readonly Token[];
  readonly signIn: SignIn | undefined;
}

export function readTokens([text = ""]: readonly string[]): Reading<TokensFile> {
  // The file may have a token in place of its hash.
  const problems: string[] = [];
  const onSlip = (slip: string) => problems.push(hideSecrets(slip));
  try {
    return { value: { tokens: parseTokens(text, onSlip), signIn: parseSignIn(text, onSlip) }, problems };
  } catch (error) {
    throw new Error(hideSecrets((error as Error).message));
  }
}

export function readPeerKeys([text = ""]: readonly string[]): Reading<readonly PeerKey[]> {
  return { value: parsePeerKeys(text), problems: [] };
}

export interface DatedCertificate extends Certificate {
  /** When the certificate expires, in unix ms. It is 0 if there is no certificate. */
  readonly endMs: number;
}

export function readCertificate([cert = "", key = ""]: readonly string[], nowMs: number): Reading<DatedCertificate> {
  // This accepts an empty text, and checks no date.
  createSecureContext({ cert, key });
  const useless = (endMs: number, problem: string) => ({
    value: { cert, key, endMs },
    problems: [problem],
    isUseless: true,
  });
  if (cert === "" || key === "") return useless(0, `the file of the ${cert === "" ? "certificate" : "key"} is empty`);
  const certificate = new X509Certificate(cert);
  const { validFrom, validTo } = certificate;
  const endMs = Date.parse(validTo);
  if (endMs < nowMs) return useless(endMs, `it expired on ${validTo}`);
  if (Date.parse(validFrom) > nowMs) return useless(endMs, `it is not valid before ${validFrom}`);
  // OpenSSL compares the two only if they are of one algorithm.
  if (!certificate.checkPrivateKey(createPrivateKey(key)))
    return useless(endMs, "the key is not that of the certificate");
  return { value: { cert, key, endMs }, problems: [] };
}
