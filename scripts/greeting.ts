/**
 * The first commands to try, which `npm start` prints. A user can copy and run each of them.
 */
import { join } from "node:path";

/** @param apis base URLs of the nodes, at least one */
export function greeting(apis: readonly string[], data: string): string {
  const [first = "", second = first, third = second] = apis;
  return `
slct is running: ${apis.join("  ")}
Data: ${data}. Stop: Ctrl-C.

Store a state that waits in a select, send it a value through another node, and poll for it:

  curl -X PUT ${first}/state/hello --json '{"Selects": [{"ID": "hi", "Cases": [{"Op": "recv", "Chan": "hi"}]}]}'
  curl ${second}/channel/hi/send --json '{"Data": "world"}'
  curl '${third}/state/poll?prefix=hello&wait=30'

A polling worker and a callback worker in five minutes: docs/states.md
The callback secret is webhookSecret in ${join(data, "cluster.json")}.

Run a workflow with a step, a signal and a timer:

  node examples/hello.ts

See what it did, at ${first}/console or with: npx slct run ls

A guided tour, with a kill -9 of the leader: npm run tour
`;
}
