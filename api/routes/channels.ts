/**
 * The routes for channels, and for a select without a state.
 */
import type { Exchange, Reply } from "../exchange.ts";
import { closeChan, dropChan, dropChans, getBuffer, getChan, listChans, makeChan } from "../handlers/states/channel.ts";
import { receiveValue, selectCases, sendValue } from "../handlers/states/plain.ts";
import { refuseReplacedPromise } from "../handlers/runs/promises.ts";
import { bodyErrors, mutation, page, read, type Rows } from "./route.ts";

export const channelRoutes: Rows = {
  "GET /channel": {
    right: "names",
    handler: listChans,
    summary: "List channels.",
    parameters: [...page, "before", "internal"],
    responses: { 200: "Channels" },
  },
  "DELETE /channel": {
    right: "names",
    handler: dropChans,
    summary:
      "Delete unused channels by prefix, or by the time of their close. Repeat the request with the cursor until that is null.",
    parameters: ["prefix", "before", "cursor", "limit", "SlctMinIndex"],
    responses: { 200: "ChannelsDeleted" },
    description: [
      "With `before`, with or without a prefix, it deletes the channels that were closed before this time and have no owner.",
    ],
  },
  "GET /channel/{chan}": {
    right: "names",
    handler: getChan,
    summary: "Read the counts and the owners of a channel.",
    parameters: ["chan", "closedValue", ...read],
    responses: { 200: "Channel" },
    errors: ["not_found"],
    description: ["A name that nobody uses gets 404."],
  },
  "GET /channel/{chan}/buffer": {
    right: "names",
    handler: getBuffer,
    summary: "Read a page of the values in the buffer, without receiving them. A page ends after 1 MiB.",
    parameters: ["chan", "from", "limit", ...read],
    responses: { 200: "BufferOut" },
    errors: ["not_found"],
    description: ["Position 0 has the next value."],
  },
  "PUT /channel/{chan}": {
    right: "names",
    handler: makeChan,
    summary: "Make a channel with a buffer.",
    parameters: ["chan", ...mutation],
    body: "BufferBody",
    responses: { 200: "Channel", 201: "Channel" },
    errors: [...bodyErrors, "exists", "closed"],
    description: [
      "The status is 200 if the channel exists with this size. You get 409 `closed` if it is closed, and 409 `exists` if it has another size or has waiters. With `KeepWaiters`, the values of waiting senders fill the buffer. `Owner` needs no lock.",
    ],
  },
  "DELETE /channel/{chan}": {
    right: "names",
    handler: dropChan,
    summary: "Delete a channel that has no values and no waiters.",
    parameters: ["chan", ...mutation],
    responses: { 200: "ChannelDeleted" },
    errors: ["not_found", "busy"],
  },
  "POST /channel/{chan}/close": {
    right: "names",
    handler: closeChecked,
    summary: "Close a channel. Current and later receivers get Value.",
    parameters: ["chan", ...mutation],
    body: "CloseBody",
    responses: { 200: "Channel" },
    errors: [...bodyErrors, "closed"],
    description: [
      'Receivers first get the values in the buffer, and senders get `Error: "closed"`. A second close gets 409 `closed`. `KeepFor` also deletes the values that are left, but spares a channel with an owner.',
    ],
  },
  "POST /channel/{chan}/send": {
    right: "names",
    handler: sendValue,
    summary: "Send one value.",
    parameters: ["chan", "wait", ...mutation],
    body: "SendBody",
    responses: { 200: "Result" },
    errors: [...bodyErrors, "not_ready"],
    description: ["docs/states.md#channels has the rules of `wait`."],
  },
  "POST /channel/{chan}/recv": {
    right: "names",
    handler: receiveValue,
    summary: "Receive one value.",
    parameters: ["chan", "wait", ...mutation],
    body: "EmptyBody",
    responses: { 200: "Result" },
    errors: [...bodyErrors, "not_ready"],
    description: [
      "`wait` works as for a send. Send a `Request-Id`. Without one, the value is lost if the connection breaks before you have the response.",
    ],
  },
  "POST /select": {
    right: "names",
    handler: selectCases,
    summary: "Run one select without a state.",
    parameters: ["wait", ...mutation],
    body: "PlainSelectBody",
    bodyRequired: true,
    responses: { 200: "Result" },
    errors: [...bodyErrors, "not_ready"],
    description: [
      "`wait` and `Request-Id` work as for a send or a receive. The select cannot have a take, because it has no state.",
      "",
      "`Make` can list one channel, which the node makes first so that a send finds a buffer. The node skips that if the channel is made or closed already, if a receiver waits on it, or if its `Owner` does not exist. This is a separate change, so the channel may exist after `not_ready`.",
    ],
  },
};

async function closeChecked(exchange: Exchange): Promise<Reply> {
  await refuseReplacedPromise(exchange);
  return closeChan(exchange);
}
