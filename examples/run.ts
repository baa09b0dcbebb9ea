/**
 * Runs an example against a cluster: `npm start`, and in another terminal `npm run example payment`.
 *
 * An example is a module with workflows and a `demo` that reports what happens. Here the worker and the demo run in one
 * program; they could run in two. An example in a folder is an application, which runs until you end it.
 */
import { existsSync } from "node:fs";
import { extname } from "node:path";
import { createClient, worker, type Client, type Implementation, type Interceptor, type Runnable } from "slct/sdk";

export interface Example {
  readonly workflows: readonly Runnable[];
  readonly activities?: readonly Implementation[];
  readonly interceptors?: readonly Interceptor[];
  readonly demo: (client: Client, endpoints: readonly string[]) => AsyncIterable<string>;
}

interface Application {
  /** Each can run alone, as a process of its own. */
  readonly parts: readonly string[];
  readonly main: (endpoints: readonly string[], part?: string) => Promise<void>;
}

/** A clone runs the source, and the installed package runs the build. */
const ending = extname(import.meta.filename);

const local = [8081, 8082, 8083].map((port) => `http://127.0.0.1:${port}`);

const orLocal = (given: readonly string[]) => (given.length > 0 ? given : local);

async function run(name: string, given: readonly string[]): Promise<void> {
  const endpoints = orLocal(given);
  const { workflows, activities = [], interceptors = [], demo } = (await import(`./${name}${ending}`)) as Example;
  const running = worker({ workflows, activities, interceptors, endpoints });
  for await (const line of demo(createClient({ endpoints, interceptors }), endpoints)) console.log(line);
  await running.stop();
}

async function runApplication(name: string, given: readonly string[]): Promise<void> {
  const { parts, main } = (await import(`./${name}/main${ending}`)) as Application;
  const part = parts.find((one) => one === given[0]);
  await main(orLocal(given.slice(part ? 1 : 0)), part).catch(({ message }: Error) => {
    console.error(message);
    process.exit(1);
  });
}

const [name = "", ...rest] = process.argv.slice(2);
const has = (file: string) => /^[a-z-]+$/.test(name) && existsSync(new URL(file, import.meta.url));
if (has(`./${name}${ending}`)) await run(name, rest);
else if (has(`./${name}/main${ending}`)) await runApplication(name, rest);
else {
  console.error("usage: npm run example <name> [endpoint…], names: docs/sdk/examples.md");
  process.exit(2);
}
