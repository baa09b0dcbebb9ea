/** Reads what a built checkout of any release offers to programs and scripts. */
import { execFile } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import type * as document from "../../../api/openapi/document.js";
import type { Example } from "../../../examples/run.js";
import type * as program from "../../../src/cli/program.js";
import type * as options from "../../../src/node/options.js";
import type * as testing from "../../../src/testing/testing.js";

/** Names by what has them: the exports of a module, the flags of a command, the values of a flag. */
export type Names = Record<string, string[]>;

interface Package {
  readonly exports: Record<string, string | { readonly default: string }>;
  readonly scripts: Record<string, string>;
}

/** The npm scripts that take flags. */
const scriptsWithHelp = ["cluster", "restore", "bench", "sim", "chaos", "scenarios", "rows", "guarantees"];

const packageOf = (root: string) => JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as Package;

/** Imports the first of these files that the release has. */
export async function load<T>(root: string, ...files: readonly string[]): Promise<T | undefined> {
  const path = files.map((file) => join(root, file)).find((one) => existsSync(one));
  return path === undefined ? undefined : ((await import(pathToFileURL(path).href)) as T);
}

/** The built file of each module, such as `slct/client`. */
export function modulesOf(root: string): Record<string, string> {
  const modules = Object.entries(packageOf(root).exports);
  return Object.fromEntries(
    modules.map(([name, to]) => [`slct${name.slice(1)}`, typeof to === "string" ? to : to.default]),
  );
}

export async function openapiOf(root: string): Promise<unknown> {
  return (await load<typeof document>(root, "dist/api/openapi/document.js", "dist/api/openapi.js"))?.openapiDocument();
}

export async function namesOf(root: string): Promise<Names> {
  const names: Names = {};
  for (const [name, file] of Object.entries(modulesOf(root))) names[name] = Object.keys((await load(root, file)) ?? {});
  const node = (await load(root, "dist/src/node/options.js", "dist/src/options.js")) as typeof options;
  for (const [name, { unit }] of Object.entries(node.options))
    names[`node --${node.flagOf(name)}`] = [node.variableOf(name), ...(unit.includes(" · ") ? unit.split(" · ") : [])];
  const cli = await load<typeof program>(root, "dist/src/cli/program.js", "dist/cli/program.js");
  if (cli) addCommand(names, "slct", cli.buildProgram());

  const { scripts } = packageOf(root);
  names["npm run"] = Object.keys(scripts);
  names["npm run example"] = demosOf(root);
  for (const name of scriptsWithHelp) {
    const args = scripts[name]?.split(" node ").at(-1)?.split(" ") ?? [];
    const { stdout } = await promisify(execFile)(process.execPath, [...args, "--help"], { cwd: root });
    names[`npm run ${name}`] = [...new Set(stdout.match(/--[a-z][\w-]*/g))];
  }
  return names;
}

/** `2-arguments`: it takes that many. `--flag=`: the flag takes a value. A flag that must be given is a part of the key. */
function addCommand(names: Names, path: string, command: CommandUnknownOpts): void {
  const { registeredArguments: args, options } = command;
  const least = args.filter(({ required }) => required).length;
  const counts = [0, 1, 2, 3, 4].filter((n) => n >= least && (n <= args.length || args.at(-1)?.variadic));
  const flags = options.flatMap(({ long, short, required, optional, argChoices = [] }) => {
    const forms = [...(required ? [] : [""]), ...(required || optional ? ["="] : [])];
    return [long, short].flatMap((flag) =>
      flag ? [...forms, ...argChoices.map((one) => `=${one}`)].map((form) => flag + form) : [],
    );
  });
  const needed = options.filter((one) => one.mandatory && one.defaultValue === undefined).map(({ long }) => long);
  names[[path, ...needed].join(" ")] = [
    ...counts.map((n) => `${n}-arguments`),
    ...args.flatMap((one) => one.argChoices ?? []),
    ...flags,
  ];
  for (const below of command.commands)
    for (const name of [below.name(), ...below.aliases()]) addCommand(names, `${path} ${name}`, below);
}

/** The examples that `npm run example` plays. */
export function demosOf(root: string): string[] {
  const hasDemo = (file: string) => readFileSync(join(root, "examples", file), "utf8").includes("function* demo(");
  const files = readdirSync(join(root, "examples")).filter((file) => file.endsWith(".ts") && hasDemo(file));
  return files.map((file) => file.slice(0, -3));
}

/** The examples of releases up to 0.3.0 export `processes`. */
export function workflowsOf(example: Example & { readonly processes?: Example["workflows"] }): Example["workflows"] {
  return example.processes ?? example.workflows;
}

/** What an example prints on a test cluster, without its random IDs. */
export async function play({ createTestCluster }: typeof testing, example: Example): Promise<string[]> {
  const { activities = [], interceptors, demo } = example;
  const processes = workflowsOf(example);
  const cluster = createTestCluster();
  cluster.worker({
    processes,
    activities,
    newsAfter: 0,
    warn: () => undefined,
    ...(interceptors && { interceptors }),
  });
  const lines: string[] = [];
  const print = async () => {
    for await (const line of demo(interceptors ? cluster.newClient({ interceptors }) : cluster.client, []))
      lines.push(line.replace(/[\da-f-]{36}/, "ID"));
  };
  await cluster.complete(print()).finally(() => cluster.close());
  return lines;
}
