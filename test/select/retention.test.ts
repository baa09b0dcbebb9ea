/**
 * The engine and its model agree on how long a failed state stays. Random commands rarely build these cases.
 */
import { expect, test } from "vitest";
import { cancelledLabel, owedLabel, resultChannel } from "../../protocol/frozen/names.ts";
import type { Command, PutCommand } from "../../select/command.ts";
import { keys } from "../../select/keys.ts";
import type { State } from "../../select/types.ts";
import { settings } from "../../tools/sim/model/draw/steps.ts";
import { playScript } from "./run.ts";

const { retentionMs } = settings;
const halfMs = retentionMs / 2;
const open = { selects: [{ id: "1", choice: "order", cases: [{ op: "recv", chan: "x" }] }] } as const;
const failed = { failed: true } as const;

/** A state that owns its own result and those of its children. */
function put(id: string, more: Partial<PutCommand>, ...children: string[]): Command {
  return { kind: "put", id, digest: id, selects: [], own: [id, ...children].map(resultChannel), ...more };
}

const child = put("child", failed);
const parent = (more: Partial<PutCommand>) => put("parent", more, "child");
const removal = (id: string): Command => ({ kind: "delete", id, force: true });
const longer: Command = {
  kind: "configure",
  seed: new Uint8Array(16),
  settings: { ...settings, retentionMs: 2 * retentionMs, revision: 1 },
};

test.for<[string, (Command | number)[], string[]]>([
  ["goes without a caller", [child, retentionMs], []],
  ["stays if the retention time has become longer", [child, longer, retentionMs], ["child"]],
  ["goes after that longer time", [child, longer, retentionMs, retentionMs], []],
  ["stays with an open caller", [child, parent(open), retentionMs, retentionMs], ["child", "parent"]],
  ["goes after its caller is deleted", [child, parent(open), retentionMs, removal("parent"), retentionMs], []],
  ["stays with a caller that has ended later", [child, halfMs, parent({}), halfMs], ["child", "parent"]],
  ["goes with that caller", [child, halfMs, parent({}), halfMs, halfMs], []],
  ["stays with a caller that owes", [child, parent({ labels: [owedLabel] }), retentionMs], ["child", "parent"]],
  [
    "stays with the caller of its failed caller",
    [child, parent(failed), put("top", open, "parent"), retentionMs],
    ["child", "parent", "top"],
  ],
  [
    "goes if its caller has given up the result",
    [child, parent({ ...open, disown: [resultChannel("child")] }), retentionMs],
    ["parent"],
  ],
  [
    "goes if the caller has known an earlier run",
    [child, parent(open), removal("child"), child, retentionMs],
    ["parent"],
  ],
  [
    "stays if it was cancelled",
    [put("child", { labels: [cancelledLabel] }), parent(open), retentionMs, retentionMs],
    ["child", "parent"],
  ],
  ["goes if it is done", [put("child", {}), parent(open), retentionMs], ["parent"]],
])("a failed child %s", ([, script, left]) => {
  const states = playScript(script).entries(keys.state(""));
  expect(states.map(([, state]) => (state as State).id)).toEqual(left);
});
