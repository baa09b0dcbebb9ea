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

Or with curl. A run that waits for a payment, for at most an hour:

  curl -X PUT ${first}/state/order-17 -H 'content-type: application/json' -d '{
    "Data": {"amount": 42}, "Selects": [{"ID": "1", "Cases": [
      {"Op": "recv", "Chan": "payments"}, {"Op": "time", "After": "1h"}]}]}'

Send it one, through another node:

  curl -X POST ${second}/channel/payments/send -H 'content-type: application/json' -d '{"Data": "paid"}'

Poll for the run that was woken, with its result and its Lock:

  curl '${third}/state/poll?prefix=order&wait=10'

Commit its next state with that Lock. Without further selects it is done:

  curl -X PUT ${first}/state/order-17 -H 'content-type: application/json' -d '{"Lock": "…", "Data": {"paid": true}}'

A guided tour, with a kill -9 of the leader: npm run tour
`;
}
