/**
 * Lets all exports of an archive agree on its next file, so that none overwrites the file of another with other runs.
 *
 * A store has no locks, and a lock would outlast a killed export. So this is one round of Paxos over the objects of the store
 * (Gafni and Lamport, "Disk Paxos"). An export announces a ballot, and then proposes the content of the highest earlier
 * proposal, or else its own. It gives up if it sees a higher ballot after either step. Otherwise all later exports propose
 * the same content, so even a write that arrives hours late changes nothing.
 */
import { randomBytes } from "node:crypto";
import { StoreError, type ObjectStore } from "../../../cluster/object-store/store.ts";
import { exits, Stopped } from "../errors.ts";
import { filesAfter } from "./files.ts";

/** The position of a file in an archive. */
export interface FilePosition {
  readonly store: ObjectStore;
  /** The name of the previous file. It is undefined for the first one. */
  readonly after: string | undefined;
  readonly signal: AbortSignal;
}

const folder = "claims/";
const proposalEnd = ".proposal";

/** @returns the content of the next file: `own`, or that of another export. @throws Stopped if another export is ahead */
export async function agreeOnFile(place: FilePosition, own: Uint8Array): Promise<Uint8Array> {
  const { store, signal } = place;
  const prefix = prefixOf(place);
  const last = (await claimsWith(place, prefix)).at(-1);
  const round = last === undefined ? 1 : parseInt(last.slice(prefix.length), 10) + 1;
  const ballot = `${prefix}${String(round).padStart(9, "0")}-${randomBytes(8).toString("hex")}`;
  await store.put(ballot, new Uint8Array(), { signal });
  const earlier = (await claimsUpTo(place, ballot)).findLast((key) => key.endsWith(proposalEnd));
  const content = earlier === undefined ? own : await store.get(earlier, { signal });
  if (content === undefined) throw overtaken(store, "a file");
  await store.put(ballot + proposalEnd, content, { signal });
  await claimsUpTo(place, ballot);
  return content;
}

/** The files are listed last, because the claims for a file are deleted once it is written. */
async function claimsUpTo(place: FilePosition, ballot: string): Promise<string[]> {
  const { store, after, signal } = place;
  const claims = await claimsWith(place, prefixOf(place));
  const [written] = await filesAfter(store, after, signal);
  if (written !== undefined) {
    await removeClaims({ ...place, after: written });
    throw overtaken(store, written);
  }
  if (claims.some((key) => key > ballot + proposalEnd)) throw overtaken(store, "a claim for the next file");
  return claims;
}

/**
 * Deletes the claims for all files before this place, also those of killed exports.
 * @returns false if the store allows no deletions. The claims then only take room
 */
export async function removeClaims(place: FilePosition): Promise<boolean> {
  const { store, signal } = place;
  try {
    for (const key of await claimsWith(place, folder)) if (key < prefixOf(place)) await store.delete(key, { signal });
    return true;
  } catch (error) {
    if (error instanceof StoreError && error.kind === "denied") return false;
    throw error;
  }
}

/** The digits of a file are its day, its hour and its number, so these prefixes sort as the files do. */
function prefixOf({ after = "" }: FilePosition): string {
  return `${folder}${after.replace(/\D/g, "").padEnd(15, "0")}-`;
}

async function claimsWith({ store, signal }: FilePosition, prefix: string): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of store.list(prefix, { signal }))
    if (/^claims\/\d{15}-\d{9}-[0-9a-f]{16}(\.proposal)?$/.test(key)) keys.push(key);
  return keys;
}

function overtaken({ url }: ObjectStore, what: string): Stopped {
  const advice = "No run is lost: that export, or the next one, continues the archive.";
  return new Stopped(exits.conflict, `another export has written ${what} in ${url} meanwhile`, advice);
}
