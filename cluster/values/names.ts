/**
 * The keys that a node makes for large values, and the names of their objects:
 *
 * - `<cluster ID>/values/<ns-NAME or default>/<day>/<key>`: a value
 * - `<cluster ID>/values/taken-<owner>/<ns-NAME or default>/<day>/<key>`: one that it has taken over from another cluster
 * - `<cluster ID>/values/sweep-<owner>`: the note of the sweep
 *
 * People may give one ID to two clusters. So the secret of a key ends with the owner, which is the beginning of the mark of
 * the cluster (members/cluster-mark.ts), and a sweep deletes only what its own cluster has stored.
 */
import { randomBytes } from "node:crypto";
import { keyText, parseKey, type Key } from "../../protocol/large-values.ts";

export interface Owner {
  readonly clusterId: string;
  readonly mark: string;
  /** Decrypts the values of this cluster and of its ancestors (encryption.ts). */
  readonly secret?: Uint8Array | undefined;
}

const randomBytesCount = 8;
const ownerDigits = 8;
/** This many hex digits fit into a number. */
const idDigits = 13;

export function newKey({ clusterId, mark }: Owner, about: Pick<Key, "namespace" | "atMs" | "sha256">): Key {
  const secret = randomBytes(randomBytesCount).toString("hex") + mark.slice(0, ownerDigits);
  return { ...about, cluster: clusterId, secret };
}

/** The cluster that has made the key. */
export function makerOf({ cluster, secret }: Key): Owner {
  return { clusterId: cluster, mark: secret.slice(-ownerDigits) };
}

/** Equal for two owners if they are the same cluster. */
export function ownerText({ clusterId, mark }: Owner): string {
  return `${clusterId}~${mark.slice(0, ownerDigits)}`;
}

export function isMadeBy(owner: Owner, key: Key): boolean {
  return ownerText(makerOf(key)) === ownerText(owner);
}

export function valuesPrefixOf(clusterId: string): string {
  return `${clusterId}/values/`;
}

export function takenPrefixOf({ clusterId, mark }: Owner): string {
  return `${valuesPrefixOf(clusterId)}taken-${mark.slice(0, ownerDigits)}/`;
}

/** Where the cluster that has made the key keeps the value. */
export function objectName(key: Key): string {
  return valuesPrefixOf(key.cluster) + pathOf(key);
}

/** Where this cluster keeps the value. */
export function ownName(owner: Owner, key: Key): string {
  return isMadeBy(owner, key) ? objectName(key) : takenPrefixOf(owner) + pathOf(key);
}

function pathOf(key: Key): string {
  const namespace = key.namespace === "" ? "default" : `ns-${key.namespace}`;
  return `${namespace}/${dayOf(key)}/${keyText(key)}`;
}

export function dayOf({ atMs }: Key): string {
  const [day = ""] = new Date(atMs).toISOString().split("T");
  return day;
}

/** The key with which the name of an object ends. */
export function keyAt(name: string): Key | undefined {
  return parseKey(name.slice(name.lastIndexOf("/") + 1));
}

/** Undefined unless the object is a value that this cluster has stored or taken over. */
export function ownKeyOf(owner: Owner, name: string): Key | undefined {
  const key = keyAt(name);
  return key !== undefined && ownName(owner, key) === name ? key : undefined;
}

/** The cluster to which a value or a note belongs. Undefined for other objects. */
export function ownerAt(name: string): Owner | undefined {
  const [, clusterId, mark] = /^([^/]+)\/values\/(?:taken|sweep)-([0-9a-f]{8})(?:\/|$)/.exec(name) ?? [];
  if (clusterId !== undefined && mark !== undefined) return { clusterId, mark };
  const key = keyAt(name);
  return key !== undefined && objectName(key) === name ? makerOf(key) : undefined;
}

/** Stands for a key in memory and in the note. If two keys have the same ID, a value is at worst kept longer. */
export function idOf({ secret }: Key): number {
  return Number.parseInt(secret.slice(0, idDigits), 16);
}

/** @param prefix of the objects that the note is about */
export function noteName(prefix: string, { mark }: Owner): string {
  return `${prefix}sweep-${mark.slice(0, ownerDigits)}`;
}

/** The message of a store names its object, and a key must not get into a log. */
export function withoutKeys(text: string): string {
  return text.replace(/slctv1(~|%7E)[\w.~%-]*[0-9a-f]/gi, "…");
}
