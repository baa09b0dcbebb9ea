/** A built checkout of a release, behind the names of today's SDK. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { createClient } from "../../../sdk/client.ts";
import type * as sdk from "../../../sdk/sdk.ts";
import { fixtureOf } from "../fixtures.ts";

type Sdk = typeof sdk & { readonly createClient: typeof createClient };

export interface Release {
  readonly version: string;
  /** The program of its node and its command. */
  readonly main: string;
  readonly sdk: Sdk;
  /** Imports a module of its build. */
  readonly load: <T>(path: string) => Promise<T>;
  /** Stores the contents of `dir` as its fixture `name`. */
  readonly save: (name: string, dir: string) => void;
}

export async function openRelease(checkout: string): Promise<Release> {
  const { version } = JSON.parse(readFileSync(resolve(checkout, "package.json"), "utf8")) as { version: string };
  const load = <T>(path: string) => import(pathToFileURL(resolve(checkout, "dist", path)).href) as Promise<T>;
  const own = { ...(await load<Sdk>("sdk/sdk.js")), ...(await load<object>("sdk/client.js")) };
  return {
    version,
    main: resolve(checkout, "dist/src/main.js"),
    sdk: withWorkflows(own),
    load,
    save: (name, dir) => execFileSync("tar", ["-czf", fixtureOf(version, name), "--exclude=node.log", "-C", dir, "."]),
  };
}

/** Up to 0.3.0, a workflow was called a process. */
function withWorkflows(own: Sdk & { readonly process?: Sdk["workflow"] }): Sdk {
  if (Object.hasOwn(own, "workflow") || own.process === undefined) return own;
  const worker: Sdk["worker"] = ({ workflows, ...rest }) => own.worker({ ...rest, processes: workflows } as never);
  return { ...own, workflow: own.process, worker };
}
