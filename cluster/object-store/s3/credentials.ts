/**
 * Finds the credentials for S3: keys in variables, or else a role or a profile through the optional package of AWS.
 */
import { StoreError } from "../store.ts";
import type { Environment } from "./address.ts";

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface CredentialSource {
  /** @throws StoreError `credentials`, with a text that follows a colon */
  current(signal: AbortSignal | undefined): Promise<Credentials>;
  /** Forgets the credentials that the store has called expired. @returns whether there may be new ones */
  renew(): boolean;
}

const providerPackage = "@aws-sdk/credential-provider-node";
const setKeys = "Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";

export function credentialSource(env: Environment, limits: { readonly credentialsMsMax: number }): CredentialSource {
  if (env["AWS_ACCESS_KEY_ID"] || env["AWS_SECRET_ACCESS_KEY"])
    return { current: () => Promise.resolve(env).then(keysIn), renew: () => false };
  // The provider keeps its credentials, and fetches new ones before they expire.
  let provider: Promise<() => Promise<Credentials>> | undefined;
  return {
    async current(signal) {
      try {
        provider ??= loadProvider();
        return await within(provider.then(provide), limits.credentialsMsMax, signal);
      } catch (error) {
        // A provider that hangs would make all later calls wait for the same result.
        provider = undefined;
        throw error;
      }
    },
    renew() {
      provider = undefined;
      return true;
    },
  };
}

function keysIn(env: Environment): Credentials {
  // A value from a file of secrets often ends with a line break.
  const read = (name: string) => env[name]?.trim() ?? "";
  for (const name of ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"])
    if (read(name) === "") throw new StoreError("credentials", `${name} is not set. ${setKeys}, or neither of them`);
  for (const name of ["AWS_ACCESS_KEY_ID", "AWS_SESSION_TOKEN"])
    if (/[^ -~]/.test(read(name)))
      throw new StoreError("credentials", `${name} has a line break or a character that is not ASCII. Copy it again`);
  return {
    accessKeyId: read("AWS_ACCESS_KEY_ID"),
    secretAccessKey: read("AWS_SECRET_ACCESS_KEY"),
    sessionToken: read("AWS_SESSION_TOKEN"),
  };
}

async function loadProvider(): Promise<() => Promise<Credentials>> {
  try {
    const { defaultProvider } = await import("@aws-sdk/credential-provider-node");
    return defaultProvider();
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    const isMissing = code === "ERR_MODULE_NOT_FOUND" && message.includes(`'${providerPackage}'`);
    const advice = isMissing ? `install ${providerPackage} next to slct` : `repair ${providerPackage} (${message})`;
    throw new StoreError("credentials", `there are no credentials. ${setKeys}. For a role or a profile, ${advice}`, {
      cause,
    });
  }
}

async function provide(provider: () => Promise<Credentials>): Promise<Credentials> {
  try {
    return await provider();
  } catch (error) {
    const [reason] = (error as Error).message.split("\n");
    throw new StoreError(
      "credentials",
      `no role or profile gave credentials (${reason}). ${setKeys}, or check the role`,
    );
  }
}

/** Stops waiting for the provider, which itself takes neither a time limit nor a signal. */
async function within<T>(work: Promise<T>, waitMsMax: number, signal: AbortSignal | undefined): Promise<T> {
  let giveUp = () => {};
  const late = new Promise<never>((_, reject) => {
    const text = `no role or profile gave credentials within ${waitMsMax / 1000} s. Check their source`;
    giveUp = () => reject(new StoreError("credentials", text));
  });
  const timer = setTimeout(giveUp, waitMsMax);
  signal?.addEventListener("abort", giveUp);
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", giveUp);
  }
}
