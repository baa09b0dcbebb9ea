/**
 * The tokens, the peer keys and the certificate of a node, as their files have them now.
 */
import { EventEmitter } from "node:events";
import type { Logger } from "pino";
import { Gauge, type Registry } from "prom-client";
import { signInLines } from "../../api/access/sign-in.ts";
import { TokenList } from "../../api/access/token-list.ts";
import { fingerprintOf } from "../../api/access/tokens.ts";
import type { OpenLinks } from "../../cluster/assemble.ts";
import type { NodeConfig } from "../../cluster/config.ts";
import type { FileStatus } from "../../cluster/health/file-alarms.ts";
import { PeerKeys } from "../../cluster/peers/keys.ts";
import { openPeers } from "../../cluster/peers/mesh.ts";
import type { ApiConfig } from "./config/config.ts";
import { readCertificate, readPeerKeys, readTokens, type DatedCertificate } from "./files.ts";
import { FollowedFiles } from "./follow-files.ts";

export class Credentials extends EventEmitter<{ certificate: [DatedCertificate] }> {
  readonly tokens: TokenList;
  readonly #files: FollowedFiles;
  #certificate: DatedCertificate | undefined;
  #fingerprint: string | undefined;

  /** @throws StartError if a file cannot be read or is wrong */
  constructor(
    { tokensFile, tls }: Pick<ApiConfig, "tokensFile" | "tls">,
    logger: Pick<Logger, "info" | "warn" | "error">,
  ) {
    super();
    this.tokens = new TokenList({ logger });
    this.#files = new FollowedFiles(logger);
    if (tokensFile !== undefined)
      this.#files.follow("tokens-file", [tokensFile], readTokens, ({ tokens, signIn }) => {
        this.tokens.use(tokens, signIn);
        this.#fingerprint = fingerprintOf(tokens, signInLines(signIn));
      });
    if (tls !== undefined)
      this.#files.follow("tls-cert", tls, readCertificate, (certificate) => {
        this.#certificate = certificate;
        this.emit("certificate", certificate);
      });
  }

  /** Undefined without HTTPS. */
  get certificate(): DatedCertificate | undefined {
    return this.#certificate;
  }

  status(): FileStatus {
    return { problem: this.#files.problem, tokens: this.#fingerprint };
  }

  /** @throws StartError if the file of the keys cannot be read or is wrong */
  peerLinks({ peerKeyFile, peerTls }: NodeConfig): OpenLinks {
    if (peerKeyFile === undefined) return openPeers;
    const keys = new PeerKeys();
    this.#files.follow("peer-key-file", [peerKeyFile], readPeerKeys, (read) => keys.use(read));
    const tls = { keys, isRequired: peerTls === "require" };
    return (options) => openPeers({ ...options, tls });
  }
}

export function measureCertificate(registry: Registry, credentials: Pick<Credentials, "certificate">): void {
  new Gauge({
    name: "slct_certificate_expiry_timestamp_seconds",
    help: "Unix time at which the certificate for HTTPS expires. Without HTTPS it has no value",
    registers: [registry],
    collect() {
      if (credentials.certificate === undefined) this.remove();
      else this.set(credentials.certificate.endMs / 1000);
    },
  });
}
