/**
 * Reads a backup file for what its records need from outside: large values, and the options that protect the data.
 */
import { keys } from "../../select/keys.ts";
import { restoreKey } from "../../select/restore.ts";
import type { Meta, Settings } from "../../select/types.ts";
import { seedOf } from "../members/cluster-mark.ts";
import { beginsHeld, inspectArchive, type Inspected } from "../snapshots/restore.ts";
import { decodeRecord } from "../store/record.ts";
import { makerOf, ownerText, type Owner } from "../values/names.ts";
import { secretOf } from "../values/owner.ts";
import { References, type Need } from "../values/references.ts";

export interface Contents extends Inspected {
  readonly owner: Owner;
  readonly seed: Uint8Array | undefined;
  readonly settings: Partial<Settings>;
  readonly needs: readonly Need[];
  /** A cluster that is restored from it begins held. */
  readonly beginsHeld: boolean;
}

/** @throws as {@link inspectArchive} */
export async function readContents(file: string): Promise<Contents> {
  const references = new References();
  const records = new Map<string, unknown>();
  const archive = await inspectArchive(file, (name, stored) => {
    if (name === keys.meta || name === restoreKey) records.set(name, decodeRecord(stored));
    else references.add(name, stored);
  });
  const meta = records.get(keys.meta) as Meta | undefined;
  const owner = { clusterId: archive.header.clusterId, mark: seedOf(records), secret: secretOf(records) };
  return {
    ...archive,
    owner,
    seed: meta?.seed,
    settings: meta?.settings ?? {},
    needs: references.needs,
    beginsHeld: meta !== undefined && beginsHeld(meta),
  };
}

/**
 * The clusters from which these records were restored. Each has the form in which the keys of large values name their
 * owner.
 */
export function ancestorsOf({ restoredFrom }: Partial<Settings>): string[] {
  return restoredFrom?.split(" ") ?? [];
}

/**
 * Whether the records certainly need this value. A key in encoded data that neither this cluster nor an ancestor has
 * made is most likely quoted text.
 */
export function isCertain({ key, isEncoded }: Need, { owner, settings }: Contents): boolean {
  return !isEncoded || [ownerText(owner), ...ancestorsOf(settings)].includes(ownerText(makerOf(key)));
}
