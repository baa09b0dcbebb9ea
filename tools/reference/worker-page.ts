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
    "## Options of `serve`",
    optionsTable(without(serve, worker)),
    "## Options of `ingress`",
    "The [HTTP gateway](../sdk/http.md) connects as a worker does, with `client` or `endpoints`. It also takes:",
    optionsTable(without(members("IngressOptions"), worker)),
    "## Options of `check`",
    "`check` replays the stored runs [before a deployment](../sdk/changing-code.md#check-before-you-deploy).",
    optionsTable(members("CheckOptions")),
    "## Options and result of `replay`",
    "`replay` executes your code [on a saved run](../sdk/debugging.md#replay-a-run-on-your-machine).",
    optionsTable(members("ReplayOptions")),
    membersTable("result", members("Replayed")),
  );
}
