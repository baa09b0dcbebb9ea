import { expect, test } from "vitest";
import { groupMax, Groups } from "../../../cluster/requests/groups.ts";
import { Proposals } from "../../../cluster/requests/proposals.ts";
import { decodeEntry } from "../../../cluster/codec.ts";
import type { SlctError } from "../../../protocol/errors.ts";
import { countOf, type Command } from "../../../select/command.ts";

const led = { leader: "n2", term: 1, hopeless: false };
const make: Command = { kind: "make", chan: "a", buffer: 0 };
const drop: Command = { kind: "drop", chan: "a" };

function open(proposalsMax = 1000) {
  const sizes: number[] = [];
  const nothing = () => undefined;
  const proposals = new Proposals({
    ...{ node: "n1", epoch: 1, proposalsMax, proposalBytesMax: 1 << 20, timeoutMs: 1000 },
    ...{ wake: nothing, observe: nothing },
    send: (_leader, _term, batch) => sizes.push(...batch.map(({ data }) => countOf(decodeEntry(data).command))),
  });
  const groups = new Groups({ propose: (command) => proposals.submit(command, led), wake: nothing });
  const submit = (command: Command, mayShare = true) =>
    groups.submit(command, mayShare).catch((error: unknown) => (error as SlctError).code);
  const turn = () => (groups.flush(), proposals.pump(led), sizes);
  return { groups, proposals, submit, turn };
}

test("an entry has a limited number of commands", () => {
  const { submit, turn } = open();
  for (let n = 0; n < groupMax + 2; n++) void submit(make);
  expect(turn()).toEqual([groupMax, 2]);
});

test("a command with its own entry does not overtake", () => {
  const { submit, turn } = open();
  for (const mayShare of [true, true, false, true, true, true]) void submit(make, mayShare);
  expect(turn()).toEqual([2, 1, 3]);
});

test("what frees room is not refused together with what needs room", () => {
  const { submit, turn } = open();
  for (const command of [make, make, drop, drop, drop, make]) void submit(command);
  expect(turn()).toEqual([2, 3, 1]);
});

test("each command counts for the limit, and hears of its end", async () => {
  const { groups, proposals, submit, turn } = open(2);
  const responses = [submit(make), submit(make), submit(drop), submit(drop)];
  turn();
  responses.push(submit(make));
  proposals.close();
  groups.close();
  responses.push(submit(make));
  expect(await Promise.all(responses)).toEqual([
    "timeout",
    "timeout",
    "overloaded",
    "overloaded",
    "no_leader",
    "no_leader",
  ]);
  expect(proposals.count).toBe(0);
});
