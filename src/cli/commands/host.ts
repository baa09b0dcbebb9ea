/**
 * `slct host`: its flags, which have the names and ranges of those of a node. The program: src/host/program.ts.
 */
import { InvalidArgumentError, type Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { Option } from "../../node/config/option-kinds.ts";
import { options } from "../../node/config/options.ts";
import { whole } from "../input/arguments.ts";
import { UsageError } from "../errors.ts";
import { endpointsOf } from "../settings.ts";

/** Flags of all commands that a host must not take: the token and the namespace are those of each worker. */
const refused = { tokenFile: "--token-file", namespace: "--namespace", codec: "--codec" };

export function addHost(program: Command): void {
  program
    .command("host")
    .description("serve the sessions of workers in other languages, in place of the nodes")
    .option("--port <port>", "port to listen on; 0: any free port", parser(options.port), 8090)
    .option("--host <address>", "address to listen on", "127.0.0.1")
    .option("--allow-host <names>", "DNS names under which workers reach it", parser(options.allowHost))
    .option("--tls-cert <file>", "certificate with its chain (PEM), for HTTPS")
    .option("--tls-key <file>", "key of this certificate (PEM)")
    .option("--host-sessions <n>", "the most sessions at a time", whole(1, 5000), defaultOf(options.hostSessions))
    .option(
      "--host-memory <bytes>",
      "the largest heap for sessions",
      parser(options.hostMemory),
      defaultOf(options.hostMemory),
    )
    .option(
      "--body-bytes-max <bytes>",
      "the largest request body, as on the nodes",
      parser(options.bodyBytesMax),
      defaultOf(options.bodyBytesMax),
    )
    .option("--log-format <format>", "json or text", parser(options.logFormat), defaultOf(options.logFormat))
    .action(async ({ tlsCert, tlsKey, allowHost = [], ...flags }, command) => {
      const common = (command as CommandUnknownOpts).optsWithGlobals();
      for (const [name, flag] of Object.entries(refused))
        if (name in common)
          throw new UsageError(
            `slct host takes no ${flag}`,
            "It acts with the token and the namespace of each worker.",
          );
      if ((tlsCert === undefined) !== (tlsKey === undefined))
        throw new UsageError("--tls-cert and --tls-key belong together");
      const tls = tlsCert !== undefined && { tls: [tlsCert, tlsKey ?? ""] as const };
      const endpoints = endpointsOf(common, process.env);
      await (await import("../../host/program.ts")).runHost({ ...flags, ...tls, allowHost, endpoints });
    });
}

function parser<T>(option: Option<T>): (text: string) => T {
  return (text) => {
    try {
      return option.read(text);
    } catch (error) {
      throw new InvalidArgumentError(`Give ${(error as Error).message}.`);
    }
  };
}

function defaultOf<T>(option: Option<T>): T {
  return option.read(option.default ?? "");
}
