/**
 * All planted bugs.
 */
import type { Bug } from "./bug.ts";
import { engineBugs } from "./engine.ts";
import { hostBugs } from "./host.ts";
import { memberBugs } from "./members.ts";
import { raftBugs } from "./raft.ts";
import { shellBugs } from "./shell.ts";
import { storeBugs } from "./store.ts";

export const bugs: readonly Bug[] = [
  ...raftBugs,
  ...memberBugs,
  ...hostBugs,
  ...shellBugs,
  ...engineBugs,
  ...storeBugs,
];
