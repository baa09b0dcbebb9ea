/**
 * `slct dev`, `console`, `embed`, `init`, `check`, `serve`, `restore` and `token new`: commands that work on this machine.
 *
 * They load the code of a node only when they run, so that all other commands start quickly.
 */
import type { Command } from "@commander-js/extra-typings";
import { memberIdPattern } from "../../../api/wire/addresses.ts";
import { UsageError } from "../errors.ts";
import { whole } from "../input/arguments.ts";
import { invocationOf } from "../invocation.ts";
import { outputOf } from "../shell.ts";
import { newToken } from "../../node/new-token.ts";
import { addRestore } from "./backups.ts";

export function addDev(program: Command): void {
  program
    .command("dev [node-flags...]")
    .description("start a cluster on this machine, to try slct")
    .option("--nodes <n>", "how many nodes (default: 1)", whole(1, 9))
    .option("--port <port>", "port of the first node; the others follow (default: 8081)", whole(0, 65_000))
    .option("--data <dir>", "keep the data here (default: delete it at the end)")
    .option("--demo", "run a small shop, and open one of its orders in the console")
    .option("--test", "serve a cluster in memory with virtual time, for tests in other languages")
    .allowUnknownOption()
    .action(async (flags, { test, ...options }) => {
      if (test) await (await import("../local/dev-test.ts")).devTest(flags, options);
      else await (await import("../local/dev.ts")).dev(flags, options);
    });
  program
    .command("console")
    .description("print the address of the web console, and open it")
    .action(async (_, command) => (await import("../local/console.ts")).openConsole(command));
}

export function addNodes(program: Command): void {
  program
    .command("init <machines...>")
    .description("write settings and secrets for each machine: HOST, ID=HOST or ID=HOST:PORT=URL")
    .option("--out <dir>", "where to write them", ".")
    .option("--cluster-id <id>", "name of a new cluster (default: a random one)")
    .option(
      "--join <dir>",
      "prepare a node for an existing cluster, with the settings in this folder of one of its nodes",
    )
    .option("--from <dir>", "make this folder of an embedded node the first node of the cluster")
    .option("--values-to <url>", "where all nodes keep large values: s3://BUCKET/PREFIX, or a shared file:/FOLDER")
    .action(async (hosts, { from, ...options }) => {
      if (from === undefined) process.stdout.write((await import("../setup/init.ts")).init(hosts, options));
      else process.stdout.write(await (await import("../setup/grow.ts")).grow(from, hosts, options));
    });
  program
    .command("check [node-flags...]")
    .description("test the settings, disk, ports and clock of a node without starting it")
    .option("--settings <file>", "read the SLCT_* variables from this file, not from the environment")
    .allowUnknownOption()
    .action(async (flags, { settings }, command) => {
      const { check } = await import("../setup/check.ts");
      const invocation = invocationOf(command);
      invocation.exitCode = await check(outputOf(command), flags, settings, invocation.stop.signal);
    });
  // src/main.ts starts the node without this parser.
  program
    .command("serve [node-flags...]")
    .description("run a node. `slct serve --help` explains its flags")
    .action(() => program.error("error: serve must be the first argument"));
  program
    .command("embed")
    .description("keep an embedded node running for a program in another language, with JSON lines on stdin and stdout")
    .action(async () => (await import("../local/embed.ts")).embedForProgram());
  addRestore(program);
}

export function addTokens(program: Command): void {
  const prefixes = (text: string, earlier: string[] = []) => {
    const given = text.split(",").filter(Boolean);
    return [...earlier, ...given.map((prefix) => (prefix === "*" ? "" : prefix))];
  };
  const token = program.command("token").description("make tokens for clients");
  token
    .command("new <name>")
    .description("print a new token, and its line for the file of --tokens-file. The command stores nothing")
    .option(
      "--start <prefixes>",
      "start runs whose IDs begin with these prefixes, and neither read nor change them",
      prefixes,
    )
    .option("--signal <prefixes>", "send signals and requests to such runs, and neither read nor change them", prefixes)
    .option(
      "--read <prefixes>",
      "read states and channels whose names begin with these prefixes; '*' for all",
      prefixes,
    )
    .option(
      "--write <prefixes>",
      "read and change those with these prefixes; a workflow named order needs order/",
      prefixes,
    )
    .option("--metrics", "read /metrics")
    .option("--admin", "all rights, including changes of the nodes and backups")
    .option("--rate <n>", "at most so many requests a second on each node", whole(1))
    .option("--waits <n>", "at most so many requests that wait on each node", whole(1))
    .option("--states <n>", "at most so many states", whole(1))
    .action((name, rights, command) => {
      if (!memberIdPattern.test(name))
        throw new UsageError(`a token has a name of letters, digits and -_., not "${name}"`);
      const { metrics, admin, read = [], write = [], start = [], signal = [] } = rights;
      if (!metrics && !admin && [read, write, start, signal].flat().length === 0)
        throw new UsageError("a token needs a right", "Add --start, --signal, --read, --write, --metrics or --admin.");
      const made = newToken(name, rights);
      const out = outputOf(command);
      out.warn("The token, which is shown only now, and its line for the tokens file:\n");
      return out.format === "json" ? out.json(made) : out.write(`${made.Token}\n${made.Line}\n`);
    });
}
