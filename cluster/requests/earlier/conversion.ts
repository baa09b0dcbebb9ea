/**
 * Finds the gates, permits and rules of 0.2.0 and 0.3.0 for the engine, which converts them but cannot scan records.
 *
 * The search stores no progress, because a new leader finds what is left. No gate or permit is created meanwhile, so
 * one pass finds all.
 */
import { limitType, readQueueChannel } from "../../../protocol/frozen/limits.js";
import { namespaceOf } from "../../../protocol/frozen/names.js";
import type { CommandOf } from "../../../select/command.js";
import { roleOf } from "../../../select/earlier/gates/stored.js";
import { gateAt } from "../../../select/earlier/gates/translation.js";
import { keys } from "../../../select/keys.js";
import type { Chan } from "../../../select/types.js";
import type { Store } from "../../storage.js";
import { successor } from "../scan.js";

type Records = Pick<Store, "get" | "range">;

/** Records that are read at once, and so the names in one entry. */
const pageMax = 100;

/** The caller applies each command before it asks for the next one. */
export async function* conversionOf(store: Records): AsyncGenerator<CommandOf<"convert">> {
  const hasSenders = (id: string) => ((store.get(keys.chan(id)) as Chan | undefined)?.sendq.count ?? 0) > 0;
  for await (const space of namespacesIn(store)) {
    const prefix = `${space}${limitType}/`;
    for await (const page of namesUnder(store, keys.chan, prefix)) {
      const names = page.filter((id) => readQueueChannel(id) ?? gateAt(id, "priority"));
      while (names.some(hasSenders)) yield { kind: "convert", what: "queue", names: names.filter(hasSenders) };
    }
    for (const what of ["rule", "permit", "gate"] as const) {
      for await (const page of namesUnder(store, keys.state, prefix)) {
        const names = page.filter((id) => roleOf(id) === what);
        if (names.length > 0) yield { kind: "convert", what, names };
      }
    }
  }
  yield { kind: "convert", what: "end", names: [] };
}

/**
 * Yields the empty namespace, and then all others, each with its colon. The scan skips the rest of a namespace or a
 * workflow, so it reads few of the states.
 */
async function* namespacesIn(store: Records): AsyncGenerator<string> {
  yield "";
  const root = keys.state("");
  for (let gte = root; ;) {
    const page = await store.range({ gte, lt: successor(root), limit: pageMax });
    const ids = page.map(([key]) => key.slice(root.length));
    yield* new Set(ids.map(namespaceOf).filter((space) => space !== ""));
    const last = ids[pageMax - 1];
    if (last === undefined) return;
    const head = /^[^:/]*[:/]/.exec(last)?.[0];
    gte = head === undefined ? `${root}${last}\0` : successor(root + head);
  }
}

async function* namesUnder(store: Records, keyOf: (name: string) => string, prefix: string): AsyncGenerator<string[]> {
  for (let gte = keyOf(prefix); ;) {
    const page = await store.range({ gte, lt: successor(keyOf(prefix)), limit: pageMax });
    yield page.map(([key]) => key.slice(keyOf("").length));
    if (page.length < pageMax) return;
    gte = `${page.at(-1)?.[0]}\0`;
  }
}
