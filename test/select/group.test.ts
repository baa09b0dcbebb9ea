/** The stored form of commands that share an entry. */
import { expect, test } from "vitest";
import { decodeEntry, encodeEntry } from "../../cluster/codec.ts";
import type { Command } from "../../select/command.ts";
import { Machine } from "../../select/machine.ts";
import { MapView } from "../../select/view.ts";
import { settings } from "./engine-fixture.ts";

test("a stored group is read and applied", () => {
  const stored = Buffer.from(
    "AQAAAAAAAAAAlKJuMQEBgqRraW5kpWdyb3VwqGNvbW1hbmRzkoOka2luZKRtYWtlpGNoYW6hYaZidWZmZXIBgqRraW5kpmRlbGV0ZaJpZKFi",
    "base64",
  );
  const { origin, command } = decodeEntry(stored);
  expect(encodeEntry(origin, command)).toEqual(stored);
  const machine = new Machine(new MapView());
  const configure: Command = {
    kind: "configure",
    seed: new Uint8Array(16),
    settings,
  };
  machine.apply({ index: 1, nowMs: 1, command: configure });
  const outcomes = [{ ok: true }, { code: "not_found" }];
  expect(machine.apply({ index: 2, nowMs: 1, command }).outcome).toMatchObject({ answer: { outcomes } });
});
