/**
 * `slct context`: names for clusters, with their addresses and tokens.
 */
import { resolve } from "node:path";
import type { Command } from "@commander-js/extra-typings";
import { noteOf, UsageError } from "../errors.ts";
import { invocationOf } from "../invocation.ts";
import type { Columns } from "../output/output.ts";
import { checkedTokenFile, contextOf, listOf, readContexts, writeContexts, type Chosen } from "../settings.ts";
import { outputOf } from "../shell.ts";

export function addContexts(program: Command): void {
  const env = () => invocationOf(program).env;
  const context = program.command("context").description("save the endpoints and token files of clusters under names");

  context
    .command("ls")
    .description("list the contexts; the current one has a *")
    .action((_, command) => {
      const { current, contexts } = readContexts(env());
      const rows = Object.entries(contexts).map(([name, place]) => ({ name, current: name === current, ...place }));
      const columns: Columns<(typeof rows)[number]> = {
        NAME: (row) => row.name,
        CURRENT: (row) => (row.current ? "*" : ""),
        ENDPOINTS: (row) => row.endpoints.join(","),
      };
      const out = outputOf(command);
      return out.write(out.list(rows, columns, (row) => row.name));
    });

  context
    .command("set <name>")
    .description(
      "store the --endpoints and the --token-file of this command line under a name, and make that the current context",
    )
    .action((name) => {
      const given: Chosen & { readonly namespace?: string } = program.opts();
      const { contexts } = readContexts(env());
      const before = Object.hasOwn(contexts, name) ? contexts[name] : undefined;
      const endpoints = given.endpoints === undefined ? before?.endpoints : listOf(given.endpoints);
      const example = `slct context set ${name} --endpoints URL,…`;
      if (endpoints === undefined) throw new UsageError("--endpoints is missing", example);
      const token = given.tokenFile !== undefined && { tokenFile: resolve(checkedTokenFile(given.tokenFile)) };
      const place = { ...before, endpoints, ...token };
      writeContexts(env(), { current: name, contexts: { ...contexts, [name]: place } });
      if (given.namespace !== undefined)
        outputOf(program).warn(noteOf("a context does not store --namespace", "Set the variable SLCT_NAMESPACE."));
    });

  context
    .command("use <name>")
    .description("make a context the current one")
    .action((name) => {
      const { contexts } = readContexts(env());
      contextOf({ contexts }, name);
      writeContexts(env(), { current: name, contexts });
    });

  context
    .command("rm <name>")
    .description("remove a context")
    .action((name) => {
      const { current, contexts } = readContexts(env());
      contextOf({ contexts }, name);
      const rest = Object.fromEntries(Object.entries(contexts).filter(([other]) => other !== name));
      writeContexts(env(), { ...(current !== undefined && current !== name && { current }), contexts: rest });
    });
}
