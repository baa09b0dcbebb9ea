/**
 * The rules of the routes for channels. Each string is a line of Markdown.
 */

export const channelRules = {
  "PUT /channel/{chan}": [
    'The status is 201, or 200 if the channel exists with this size. You get 409 `closed` if it is closed, and 409 `exists` if it has another size or has waiters. With `"KeepWaiters": true` the waiters stay, and the values of waiting senders fill the buffer. With `"Owner": "order-17"` the channel belongs to that state, if the state exists. That needs no lock.',
  ],
  "GET /channel/{chan}": ["A name that nobody uses gets 404."],
  "GET /channel/{chan}/buffer": ["Position 0 has the next value."],
  "DELETE /channel": [
    "With `before`, with or without a prefix, it deletes the channels that were closed before this time and have no owner.",
  ],
  "POST /channel/{chan}/close": [
    'A close wakes all waiters. Current and later receivers get the values in the buffer, and then `Value` with `Ok: false`. Senders get `Ok: false` and `Error: "closed"`. You can close a channel that does not exist yet. A second close gets 409 `closed`. With `"KeepFor": "30d"` the channel is deleted after this time, with the values that are left, unless it has an owner.',
  ],
  "POST /channel/{chan}/send": [
    'If nobody takes the value within `wait` seconds, you get 409 `not_ready`, and nothing has changed. A node that stops ends the wait early with the same error and `reason: "stopping"`. Then wait for the rest of your time at another node.',
  ],
  "POST /channel/{chan}/recv": [
    "`wait` works as for a send. Send a `Request-Id`. Without one, the value is lost if the connection breaks before you have the response.",
  ],
  "POST /select": [
    "`wait` and `Request-Id` work as for a send or a receive. The select cannot have a take, because it has no state.",
    "",
    "`Make` can list one channel, which the node makes first so that a send finds a buffer. The node skips that if the channel is made or closed already, if a receiver waits on it, or if its `Owner` does not exist. This is a separate change, so the channel may exist after `not_ready`.",
  ],
};
