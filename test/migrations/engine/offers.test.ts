/** The offers that the frozen engine has stored follow today's rules after the rise, and keep their order. */
import { expect, test } from "vitest";
import { VersionedMachine } from "../../../cluster/machine.ts";
import { frozenVersion } from "../../../migrations/version.ts";
import { newestVersion } from "../../../protocol/frozen/versions.ts";
import { keys } from "../../../select/keys.ts";
import type { State } from "../../../select/types.ts";
import { MapView } from "../../../select/view.ts";
import { checkInvariants, readRecords } from "../../../tools/sim/model/checks/invariants.ts";
import { parseCommand } from "../../select/command.ts";
import { fromRaw } from "../../select/print.ts";
import { Session } from "../../select/session.ts";

const names = new Session();

function market() {
  const view = new MapView();
  const machine = new VersionedMachine(view);
  let index = 0;
  const apply = (line: string, version?: number) => {
    const parsed = parseCommand(line, names);
    const command =
      parsed.kind === "configure" && version ? { ...parsed, settings: { ...parsed.settings, version } } : parsed;
    expect(machine.apply({ index: ++index, nowMs: names.baseMs + index, command }).outcome.ok, line).toBe(true);
    expect(checkInvariants(readRecords(view)), line).toEqual([]);
  };
  const jobOf = (id: string) => {
    const data = (view.get(keys.state(id)) as State).selects.find((one) => one.id === "job")?.result?.data;
    return data && fromRaw(data);
  };
  return { apply, jobOf };
}

test("A run that was paused or cancelled before the rise gets no job, and keeps its place.", () => {
  const { apply, jobOf } = market();
  const ids = ["c/paused", "c/cancelled", "c/first", "c/second"];
  apply("configure", frozenVersion);
  // The cancelled run has no traits, like those of the first releases.
  for (const id of ids)
    apply(`put ${id} ${id === "c/cancelled" ? "" : "run"} own=${id}/result  cancel: recv ${id}/cancel ; job: recv van`);
  apply("pause c/paused");
  apply("close c/cancelled/cancel");
  apply("configure", newestVersion);
  apply("send van 1");
  apply("resume c/paused");
  apply("send van 2");
  expect(ids.map(jobOf)).toEqual(["2", undefined, "1", undefined]);
});
