/**
 * docs/reference/worker.md: `worker`, `serve`, and the other functions that take the workflows of a program.
 */
import type { Declarations } from "./declarations.js";
import { membersTable, optionsTable, page, without } from "./markdown.js";

export function workerPage(declarations: Declarations): string {
  const members = (type: string) => declarations.members("sdk/sdk.ts", type);
  const [worker, serve] = [members("WorkerOptions"), members("ServeOptions")];
  const onlyWorker = without(worker, serve);
  return page(
    "Worker reference",
    "the docstrings of `slct/sdk`",
    "[Workers in production](../sdk/workers.md) explains how to choose these options.",
    "## Options of `worker` and `serve`",
    optionsTable(without(worker, onlyWorker)),
    "## Options of `worker`",
    optionsTable(onlyWorker),
    "## A running worker",
    membersTable("worker", members("Worker")),
    "The reference of [`worker`](workflows.md#worker) says what happens when a commit fails.",
    "## Hooks of an interceptor",
    "A hook with the argument `next` returns the result of `next()`, or another outcome. [`tracing`](modules.md#tracing) lists the spans of OpenTelemetry.",
    optionsTable(members("Interceptor").map((hook) => ({ ...hook, type: "function" }))),
    "## Options of `serve`",
    optionsTable(without(serve, worker)),
    "## Options of `ingress`",
    "The [HTTP gateway](../sdk/objects.md#the-http-gateway) connects as a worker does, with `client` or `endpoints`. It takes these options too, and has [these routes](workflows.md#ingress):",
    optionsTable(without(members("IngressOptions"), worker)),
    "## Options of `check`",
    "`check` replays the stored runs [before a deployment](../sdk/changing-code.md#check-before-you-deploy).",
    optionsTable(members("CheckOptions")),
    "## Options and result of `replay`",
    "`replay` executes your code [on a saved run](../sdk/debugging.md#replay-a-run-on-your-machine-typescript).",
    optionsTable(members("ReplayOptions")),
    membersTable("result", members("Replayed")),
  );
}
