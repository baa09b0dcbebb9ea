/**
 * Which nodes a command talks to, and with which token: flags, then variables, then the context, then an embedded
 * folder, then a local node.
 *
 * Contexts are in `slct/contexts.json` below the user's configuration directory (XDG). Only the user can read it.
 */
import { existsSync, mkdirSync, readFileSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { baseUrl } from "../../api/wire/addresses.ts";
import { replaceFile } from "../../cluster/disk/directory.ts";
import { TokenFile } from "../../sdk/client/http/token-file.ts";
import { hideSecrets } from "../../sdk/values/errors.ts";
import { namedFolder, nearestFolder } from "./local/embedded-folder.ts";
import { UsageError } from "./errors.ts";

export interface SettingsTarget {
  readonly endpoints: readonly string[];
  /** A file with the token of the client. */
  readonly tokenFile?: string;
}

export interface Contexts {
  readonly current?: string;
  readonly contexts: Readonly<Record<string, SettingsTarget>>;
}

/** Flags of every command. */
export interface Chosen {
  readonly endpoints?: string | undefined;
  readonly tokenFile?: string | undefined;
  readonly context?: string | undefined;
}

type Variables = Readonly<Record<string, string | undefined>>;

const localNode = "http://127.0.0.1:8081";

/** @throws UsageError */
export function placeOf(chosen: Chosen, env: Variables): { readonly endpoints: readonly string[]; token?: string } {
  const file = tokenFileOf(chosen, env);
  const token = file === undefined ? env["SLCT_TOKEN"] : tokenIn(checkedTokenFile(file));
  return { endpoints: endpointsOf(chosen, env), ...(token && { token }) };
}

/** The token file, unless it is a pipe, which {@link placeOf} has read to its end. */
export function followedTokenFile(chosen: Chosen, env: Variables): string | undefined {
  const file = tokenFileOf(chosen, env);
  return file !== undefined && statSync(file, { throwIfNoEntry: false })?.isFile() ? file : undefined;
}

function tokenFileOf(chosen: Chosen, env: Variables): string | undefined {
  return chosen.tokenFile ?? chosenContext(chosen, env)?.tokenFile ?? (env["SLCT_TOKEN_FILE"] || undefined);
}

function tokenIn(file: string): string {
  try {
    return new TokenFile(file).token;
  } catch (error) {
    throw new UsageError((error as Error).message.replace(/^T/, "t"));
  }
}

/** The embedded folder that the command uses in place of {@link placeOf}, if there is one. @throws UsageError */
export function folderOf(chosen: Chosen, env: Variables): string | undefined {
  if (chosen.endpoints === undefined && chosenContext(chosen, env) !== undefined) return undefined;
  const written = chosen.endpoints ?? env["SLCT_ENDPOINTS"];
  return written === undefined ? nearestFolder() : namedFolder(written);
}

/** The endpoints that the command will use. This function reads no token. @throws UsageError */
export function endpointsOf(chosen: Chosen, env: Variables): readonly string[] {
  const context = chosenContext(chosen, env);
  const endpoints = chosen.endpoints ?? (context === undefined ? env["SLCT_ENDPOINTS"] : undefined);
  return endpoints === undefined ? (context?.endpoints ?? [localNode]) : listOf(endpoints);
}

function chosenContext(chosen: Chosen, env: Variables): SettingsTarget | undefined {
  const written = chosen.endpoints ?? env["SLCT_ENDPOINTS"];
  // A context that was named counts more than a variable that is always set.
  if (written !== undefined && chosen.context === undefined) return undefined;
  return contextOf(readContexts(env), chosen.context ?? env["SLCT_CONTEXT"]);
}

/** @throws UsageError if the token stands in place of its file */
export function checkedTokenFile(file: string): string {
  if (hideSecrets(file) === file || existsSync(file)) return file;
  throw new UsageError(
    `there is no such file: ${file}`,
    "--token-file takes a file. SLCT_TOKEN takes the token itself.",
  );
}

/** Endpoints are separated by commas or spaces. `10.0.0.1:8081` is short for `http://10.0.0.1:8081`. */
export function listOf(text: string): readonly string[] {
  const endpoints = text.split(/[\s,]+/).filter(Boolean);
  if (endpoints.length === 0) throw new UsageError("there is no endpoint in the list");
  return endpoints.map((one) => {
    const url = baseUrl(one.includes("://") ? one : `http://${one}`);
    if (url === undefined) throw new UsageError(`not an endpoint: ${one}`, "For example: -e http://10.0.0.1:8081");
    return url;
  });
}

/** @throws UsageError */
export function contextOf({ current, contexts }: Contexts, name = current): SettingsTarget | undefined {
  if (name === undefined) return undefined;
  const found = Object.hasOwn(contexts, name) ? contexts[name] : undefined;
  if (found === undefined) throw new UsageError(`there is no context ${name}`, "slct context ls");
  return found;
}

// --------------------------------------------------------------------------------------------------------- contexts

export function configDirOf(env: Variables): string {
  return join(env["XDG_CONFIG_HOME"] || join(homedir(), ".config"), "slct");
}

function fileOf(env: Variables): string {
  return join(configDirOf(env), "contexts.json");
}

export function readContexts(env: Variables): Contexts {
  const file = fileOf(env);
  try {
    const { current, contexts = {} } = JSON.parse(readFileSync(file, "utf8").trim()) as Partial<Contexts>;
    return { ...(current !== undefined && { current }), contexts };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return { contexts: {} };
    throw new UsageError(`${file} cannot be read: ${(error as Error).message}`);
  }
}

export function writeContexts(env: Variables, contexts: Contexts): void {
  const file = fileOf(env);
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  replaceFile(file, `${JSON.stringify(contexts, null, 2)}\n`);
}
