import { expect, test } from "vitest";
import { Learners } from "../../../cluster/members/learners.ts";
import type { RaftStatus } from "../../../raft/types.ts";

/** A leader that commits ten entries in each step of 100 ms, and a learner that is `lag` entries behind. */
function promotedAfter(lagAt: (ms: number) => number): number | undefined {
  const learners = new Learners({ timeoutMs: 1000, isPrepared: () => true });
  for (let ms = 0; ms < 20_000; ms += 100) {
    const commitIndex = 1000 + ms / 10;
    const n4 = { matchIndex: commitIndex - lagAt(ms), nextIndex: 1, heard: "yes", mode: "replicate", lost: false };
    const status: Partial<RaftStatus> = {
      commitIndex,
      configuration: { members: [{ id: "n4", voter: false, peer: "", api: "" }], removed: [] },
      progress: { n4: n4 as RaftStatus["progress"][string] },
    };
    if (learners.close(status as RaftStatus, ms).length > 0) return ms;
  }
  return undefined;
}

test("a learner votes when it is behind by less than an election timeout, however few entries that are", () => {
  expect(promotedAfter(() => 0)).toBe(1000);
  expect(promotedAfter(() => 90)).toBe(1000);
  expect(promotedAfter(() => 110)).toBeUndefined();
  expect(promotedAfter((ms) => (ms < 5000 ? 500 : 50))).toBe(5000);
});
