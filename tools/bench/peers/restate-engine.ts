/** Restate as a workflow engine, through its own client. The workflows are in restate-service.ts. */
import type { Engine } from "../workflows/engine.ts";
import { packagesIn } from "./packages.ts";
import { openRestate, type RestateOptions } from "./restate.ts";

interface Handle {
  workflowSubmit(input: unknown): Promise<unknown>;
  workflowAttach(): Promise<unknown>;
  signal(value: number): Promise<unknown>;
}

interface Ingress {
  workflowClient(workflow: { readonly name: string }, id: string): Handle;
}

export async function openRestateEngine(options: RestateOptions): Promise<Engine> {
  const restate = await openRestate(options);
  const clients = packagesIn(restate.home)("@restatedev/restate-sdk-clients") as {
    connect(to: { url: string }): Ingress;
  };
  const nodes = restate.apis.map((url) => clients.connect({ url }));
  let started = 0;
  const start = async (workflow: { name: string }, id: string, input: unknown) => {
    const handle = (nodes[started++ % nodes.length] as Ingress).workflowClient(workflow, id);
    await handle.workflowSubmit(input);
    // The handle is a proxy that takes `then` for the name of a handler, so a promise must not resolve with it.
    return { handle };
  };
  const run = (name: string) => (id: string, input: unknown) =>
    start({ name }, id, input).then(({ handle }) => handle.workflowAttach());
  return {
    nodePids: restate.pids,
    workerPid: restate.service.workerPid,
    failed: restate.service.failed,
    stop: () => restate.stop(),
    chain: run("chain"),
    fanOut: run("fanOut"),
    inTurn: run("inTurn"),
    atOnce: run("atOnce"),
    paged: run("paged"),
    order: run("order"),
    poll: run("poll"),
    dispatch: { parcel: run("parcel"), courier: run("courier") },
    signalled: async (id, { seed, signal }) => {
      const { handle } = await start({ name: "signalled" }, id, seed);
      await handle.signal(signal);
      return await handle.workflowAttach();
    },
  };
}
