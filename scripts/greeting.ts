/**
 * The first commands to try, which `npm start` prints. A user can copy and run each of them.
 */

/** @param apis base URLs of the nodes, at least one */
export function greeting(apis: readonly string[], data: string): string {
  const [first = "", second = first, third = second] = apis;
  return `
slct is running: ${apis.join("  ")}
Data: ${data}. Stop: Ctrl-C.

Run a workflow with a step, a signal and a timer:

  node dist/examples/hello.js

See what it did, at ${first}/console or with: npx slct run ls

Or with curl. Keep only the worker running, in another terminal:

  node dist/examples/hello.js --worker

Start a run, signal it through another node, and wait for its result:

  curl -X PUT ${first}/run/refund%2F17 -H content-type:application/json -d '{"Input": 30}'
  curl ${second}/run/refund%2F17/tell -H content-type:application/json -d '{"Inbox": "approve", "Data": "finance"}'
  curl '${third}/run/refund%2F17?until=ended&wait=30'

A guided tour, with a kill -9 of the leader: npm run tour
`;
}
