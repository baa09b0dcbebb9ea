/** The bytes of the frames `status` and `pulses` in the formats that the handshake announces. */
import { expect, test } from "vitest";
import type { Frame } from "../../../cluster/links.ts";
import { decodeFrame } from "../../../cluster/peers/frame-decoder.ts";
import { checksumBytes, encodeFrame, lengthBytes } from "../../../cluster/peers/frame-encoder.ts";

const frame: Frame = {
  kind: "status",
  status: {
    ...{ id: "n1", api: "http://a:1", role: "leader", term: 2, leader: "n1", version: "9.9.9", instance: "instance-1" },
    ...{
      lastIndex: 9,
      commitIndex: 8,
      appliedIndex: 7,
      flushedIndex: 6,
      dbBytes: 5,
      atMs: 4,
      instances: [],
      tokens: "f0",
      backup: { url: "s3://b", isEncrypted: true, isUploading: true, index: 3, lagMs: 2, problem: "p" },
    },
    alarms: [
      { kind: "open", sinceMs: 1, about: "a" },
      { kind: "bad_file", sinceMs: 2, about: "b" },
      { kind: "backup_behind", sinceMs: 3, about: "c" },
    ],
  },
};

const workerHeartbeats: Frame = {
  kind: "pulses",
  pulses: [
    { worker: "v", prefixes: ["a:", "b/"] },
    { worker: "w", prefixes: [""] },
  ],
};

test.for([
  ["pulses 2", workerHeartbeats, "AAAAGdJD4isAAAARkweSoXahd5UComE6omIvAaA="],
  [
    "status 3",
    frame,
    "AAAAV5jipIEAAABP3AAaA6JuMapodHRwOi8vYToxAwKibjEJCAcGwMAFBKU5LjkuOappbnN0YW5jZS0xkMCZBQGhYQYCoWIIA6FjomYwpnMzOi8vYsPDAwKhcA==",
  ],
] as const)("format %s is written and read", ([, sent, bytes]) => {
  expect(Buffer.concat(encodeFrame(sent).pieces).toString("base64")).toBe(bytes);
  expect(decodeFrame(Buffer.from(bytes, "base64").subarray(lengthBytes + checksumBytes))).toEqual(sent);
});
