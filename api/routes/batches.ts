/**
 * The routes that carry many requests about states and channels.
 */
import { runLines } from "../handlers/states/batch-lines.ts";
import { runBatch } from "../handlers/states/batch.ts";
import { channelRoutes } from "./channels.ts";
import { bodyErrors, mutation, routesOf, type Rows } from "./route.ts";
import { stateRoutes } from "./states.ts";

/** What a batch can have: the changes of one state or channel, and a select. */
const changes = routesOf({ ...stateRoutes, ...channelRoutes })
  .map(({ method, path }) => `${method} ${path}`)
  .filter((name) => /^(?!GET)\w+ \/(state\/:|channel\/:|select$)/.test(name));

/** A batch that responds in lines can also read. */
const inLines = [...changes, "GET /state/:id", "GET /channel"];

export const batchRoutes: Rows = {
  "POST /batch": {
    right: "token",
    handler: (exchange) => runBatch(exchange, changes),
    summary: "Change many states and channels, in order. Each request has its own response.",
    parameters: [...mutation, "SlctWorker"],
    body: "BatchBody",
    bodyRequired: true,
    responses: { 200: "BatchAnswer" },
    errors: bodyErrors,
    description: [
      "A batch has up to 1,000 requests. Each is a `POST /select`, or changes one state or one channel, and none can `wait`.",
      "",
      "- Each request has the response, limits, rights and log line that it would have alone.",
      "- The requests take effect in their order, but **a batch is not a transaction**. A refusal stops no other request, and other clients can come in between. For all or nothing, use `Spawn` in a commit.",
      "- If a request gets 429, 503 or 504, retry the unchanged batch with the same header `Request-Id`. Each request takes effect once.",
      "- The maximum size and the rules of JSON apply to the whole body. For example, one unsafe number refuses the whole batch.",
      "- Once the responses exceed 4 MiB, the remaining requests get 503 `overloaded` and do nothing. Send those in a new batch.",
      '- With `"ShareIndex": true` next to `Requests`, up to 100 requests with bodies of at most 2 KiB share one log entry, which is faster. Their results and events then have the same `Index`. Leave it out if a receiver tells two results of a state apart by `Index` alone.',
    ],
  },
  "POST /batch/lines": {
    right: "token",
    handler: (exchange) => runLines(exchange, inLines),
    summary: "Send many independent requests that may wait. Each gets a line of JSON when it is ready.",
    parameters: ["SlctMinIndex", "SlctWorker"],
    body: "LinesBody",
    bodyRequired: true,
    responses: { 200: "BatchLines" },
    errors: bodyErrors,
    description: [
      "This batch has up to 100 requests, which can `wait` and take effect in any order. It takes those of `POST /batch`, `GET /state/{id}` and `GET /channel`. In a line, `Request` is the position, `Warning` is the `Slct-Warning`, and `Body` comes last. Skip empty lines.",
      "",
      "- Rights, rates and the limits of waits apply to each request, and the maximum size to the whole body.",
      "- A change that waits, receives, selects or locks needs its own `RequestId`. The header `Request-Id` has no effect.",
      "- Closing the connection withdraws all waits.",
      '- While you have not read more than 4 MiB of lines, the node replaces a response above 4 KiB by `{"Request":7,"Repeat":true}`. Repeat that request alone, with its `RequestId`.',
      "- To test a proxy, send a batch without requests. It gets an empty line at once, and ends after 2 seconds. If the line comes only at the end, the proxy buffers responses, and you cannot use this route.",
    ],
  },
};
