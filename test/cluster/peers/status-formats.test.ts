/** The bytes of the frame `status` in each of its formats (docs/upgrades.md). Release 0.2.0 wrote the first. */
import { expect, test } from "vitest";
import type { Frame } from "../../../cluster/links.js";
import { decodeFrame } from "../../../cluster/peers/frame-decoder.js";
import { checksumBytes, encodeFrame, inStatusFormat1, lengthBytes } from "../../../cluster/peers/frame-encoder.js";

const frame: Frame = {
  kind: "status",
  status: {
    ...{ id: "n1", api: "http://a:1", role: "leader", term: 2, leader: "n1", version: "0.2.0", instance: "instance-1" },
    ...{
      lastIndex: 9,
      commitIndex: 8,
      appliedIndex: 7,
      flushedIndex: 6,
      dbBytes: 5,
      atMs: 4,
      instances: [],
      tokens: "f0",
    },
    alarms: [
      { kind: "open", sinceMs: 1, about: "a" },
      { kind: "bad_file", sinceMs: 2, about: "b" },
    ],
  },
};

test.for([
  [
    1,
    inStatusFormat1(frame),
    "AAAAPyE1tH4AAAA33AATA6JuMapodHRwOi8vYToxAwKibjEJCAcGwMAFBKUwLjIuMKppbnN0YW5jZS0xkMCTBQGhYQ==",
  ],
  [2, frame, "AAAARtVsUFsAAAA+3AAUA6JuMapodHRwOi8vYToxAwKibjEJCAcGwMAFBKUwLjIuMKppbnN0YW5jZS0xkMCWBQGhYQYCoWKiZjA="],
] as const)("format %i is written and read", ([, sent, bytes]) => {
  expect(Buffer.concat(encodeFrame(sent).pieces).toString("base64")).toBe(bytes);
  expect(decodeFrame(Buffer.from(bytes, "base64").subarray(lengthBytes + checksumBytes))).toEqual(sent);
});
