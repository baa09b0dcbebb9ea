/**
 * The keys that a node makes for large values, and the names of their objects:
 *
 * - `<cluster ID>/values/<ns-NAME or default>/<day>/<key>`: a value
 * - `<cluster ID>/values/sweep-<owner>`: the note of the sweep
 *
 * People may give one ID to two clusters. So the secret of a key ends with the owner, which is the beginning of the mark of
 * the cluster (members/cluster-mark.ts), and a sweep deletes only what its own cluster has stored.
 */
import { randomBytes } from "node:crypto";
import { keyText, parseKey, type Key } from "../../protocol/large-values.js";

export interface Owner {
  readonly clusterId: string;
  readonly mark: string;
}

const randomBytesCount = 8;
const ownerDigits = 8;
/** So many hex digits fit into a number. */
const idDigits = 13;

export function newKey({ clusterId, mark }: Owner, about: Pick<Key, "namespace" | "atMs" | "sha256">): Key {
  const secret = randomBytes(randomBytesCount).toString("hex") + mark.slice(0, ownerDigits);
  return { ...about, cluster: clusterId, secret };
}

export function valuesPrefixOf(clusterId: string): string {
  return `${clusterId}/values/`;
}

export function objectName(key: Key): string {
  const namespace = key.namespace === "" ? "default" : `ns-${key.namespace}`;
  const [day] = new Date(key.atMs).toISOString().split("T");
  return `${valuesPrefixOf(key.cluster)}${namespace}/${day}/${keyText(key)}`;
}

/** Undefined unless the object is a value that this cluster has stored. */
export function ownKeyOf({ clusterId, mark }: Owner, name: string): Key | undefined {
  const key = parseKey(name.slice(name.lastIndexOf("/") + 1));
  const isOwn = key?.cluster === clusterId && key.secret.endsWith(mark.slice(0, ownerDigits));
  return isOwn && objectName(key) === name ? key : undefined;
}

/** Stands for a key in memory and in the note. If two keys have the same ID, a value is at worst kept longer. */
export function idOf({ secret }: Key): number {
  return Number.parseInt(secret.slice(0, idDigits), 16);
}

export function noteName({ clusterId, mark }: Owner): string {
  return `${valuesPrefixOf(clusterId)}sweep-${mark.slice(0, ownerDigits)}`;
}

/** The message of a store names its object, and a key must not get into a log. */
export function withoutKeys(text: string): string {
  return text.replace(/slctv1(~|%7E)[\w.~%-]*[0-9a-f]/gi, "…");
}
