/**
 * docs/reference/worker.md: `worker`, `serve`, and the other functions that take the workflows of a program.
 */
import type { Declarations } from "./declarations.ts";
import { code, membersList, optionsList, page, without } from "./markdown.ts";

export function workerPage(declarations: Declarations): string {
  const members = (type: string) => declarations.members("sdk/sdk.ts", type);
  const [worker, serve] = [members("WorkerOptions"), members("ServeOptions")];
  const onlyWorker = without(worker, serve);
  const connection = without(worker, without(worker, declarations.members("sdk/client.ts", "ClientOptions")));
  return page(
    "Worker reference",
    "the docstrings of `slct/sdk`",
    "[Workers in production](../sdk/workers.md) explains how to choose these options.",
    "## Options of `worker` and `serve`",
    optionsList(without(worker, [...onlyWorker, ...connection])),
    `The options ${connection.map(({ name }) => code(name)).join(", ")} are those of [\`createClient\`](client.md#options-of-createclient).`,
    "## Options of `worker`",
    optionsList(onlyWorker),
    "## A running worker",
    membersList("worker", members("Worker")),
    "## Hooks of an interceptor",
    "A hook with the argument `next` returns the result of `next()`, or another outcome. [`tracing`](modules.md#tracing) lists the spans of OpenTelemetry.",
    optionsList(members("Interceptor").map((hook) => ({ ...hook, type: "function" }))),
    "## Options of `serve`",
    optionsList(without(serve, worker)),
    "## Options of `ingress`",
    "The [HTTP gateway](../sdk/objects.md#the-http-gateway) connects as a worker does, with `client` or `endpoints`. It takes these options too, and has [these routes](workflows.md#ingress):",
    optionsList(without(members("IngressOptions"), worker)),
    "## Options of `check`",
    "`check` replays the stored runs [before a deployment](../sdk/changing-code.md#check-before-you-deploy).",
    optionsList(members("CheckOptions")),
    "## Options and result of `replay`",
    "`replay` executes your code [on a saved run](../sdk/debugging.md#replay-a-run-on-your-machine-typescript).",
    optionsList(members("ReplayOptions")),
    membersList("result", members("Replayed")),
  );
}
