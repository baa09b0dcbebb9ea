/**
 * Workers up to 0.3.0 have not labelled a run whose compensation has failed, and those of 0.4.0 had no room for that label
 * next to 16 others.
 */
import { afterEach, describe, expect, test, vi } from "vitest";
import { Timers } from "../../../cluster/deadlines/timers.ts";
import { VersionedMachine } from "../../../cluster/machine.ts";
import { frozenVersion } from "../../../migrations/version.ts";
import { newestVersion } from "../../../protocol/frozen/versions.ts";
import { labelsMax } from "../../../protocol/labels.ts";
import type { Command } from "../../../select/command.ts";
import { keys } from "../../../select/keys.ts";
import { dataOf } from "../../../select/states/data.ts";
import type { Meta, State } from "../../../select/types.ts";
import { MapView } from "../../../select/view.ts";
import { readFixture, type Moment, type Release } from "../runs/fixtures.ts";
import { storeOf } from "./logs.ts";

const id = "main/1";
const storyName = "a failed compensation";
const monthMs = 30 * 86_400_000;
const fullLabels = Array.from({ length: labelsMax }, (_, at) => `label${at}=x`).sort();

afterEach(() => void vi.useRealTimers());

/** The records after the run has ended. */
function endOf(release: Release): Moment {
  return readFixture(release)[storyName]?.at(-1) ?? expect.unreachable();
}

function stateIn({ records }: Moment): State | undefined {
  return new Map(records).get(keys.state(id)) as State | undefined;
}

/** The same records with another form of the run. */
function changed(moment: Moment, change: Partial<State>): Moment {
  const key = keys.state(id);
  return { ...moment, records: [...new Map(moment.records).set(key, { ...stateIn(moment), ...change })] };
}

/** The records after a leader has served all deadlines of the next month. */
async function aMonthLater(moment: Moment, version: number): Promise<Moment> {
  const view = new MapView();
  for (const [key, value] of moment.records) view.put(key, value);
  const machine = new VersionedMachine(view);
  let { index } = moment;
  vi.useFakeTimers({ now: moment.nowMs + monthMs });
  const apply = (command: Command) => machine.apply({ index: ++index, nowMs: Date.now(), command }).outcome;
  const { seed, settings } = view.get(keys.meta) as Meta;
  apply({ kind: "configure", seed, settings: { ...settings, version } });
  const timers = new Timers({
    store: storeOf(view),
    submit: (command) => Promise.resolve({ outcome: apply(command), index }),
    clock: () => Date.now(),
    observeLateness: () => undefined,
    onError: (error) => expect.unreachable(String(error)),
  });
  timers.start();
  await vi.advanceTimersByTimeAsync(5000);
  timers.stop();
  const nowMs = Date.now();
  vi.useRealTimers();
  return { ...moment, nowMs, index, records: [...view] };
}

describe.for([frozenVersion, newestVersion])("in cluster version %i, retention", (version) => {
  test.for<[string, () => Moment]>([
    ["a failed run of 0.2.0", () => endOf("0.2.0")],
    ["a failed run of 0.3.0", () => endOf("0.3.0")],
    ["a cancelled run of 0.3.0", () => changed(endOf("0.3.0"), { status: "done", labels: ["slct=cancelled"] })],
    ["a failed run of 0.4.0 with 16 labels", () => changed(endOf("0.4.0"), { labels: fullLabels })],
    ["a cancelled run of 0.4.0 with 16 labels", () => changed(endOf("0.4.0"), { status: "done", labels: fullLabels })],
  ])("keeps %s whose compensation has failed", async ([, records]) => {
    const moment = records();
    expect(stateIn(await aMonthLater(moment, version))).toEqual(stateIn(moment));
  });

  test.for<[string, (done: object) => object]>([
    ["only quotes the error of a compensation", (done) => ({ ...done, owed: false })],
    ["only resembles a run", (done) => ({ ...done, result: null, note: "; undoing it: " })],
  ])("deletes a state that %s", async ([, edit]) => {
    const moment = endOf("0.3.0");
    const stored = dataOf(new Map(moment.records), stateIn(moment) ?? expect.unreachable());
    const done = JSON.parse(new TextDecoder().decode(stored)) as object;
    const data = new TextEncoder().encode(JSON.stringify(edit(done)));
    expect(stateIn(await aMonthLater(changed(moment, { data }), version))).toBeUndefined();
  });
});
