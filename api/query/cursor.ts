/**
 * The cursor of a query. It also carries what the earlier pages have seen, so that a node keeps nothing between them.
 */
import { cursorOf, cursorText } from "../wire/query.ts";
import { refuse } from "../wire/values.ts";

export interface Progress {
  /** The scan still looks for runs that have the fields whose absence the query selects by. */
  isProving: boolean;
  /** Whether this part of the scan has read a run. */
  hasRead: boolean;
  /** The fields that no run has had so far, by their numbers. */
  unseen: number[];
  /** The cursor of the states. */
  position: string | undefined;
}

export function writeProgress({ isProving, hasRead, unseen, position }: Progress): string {
  return cursorText(JSON.stringify([isProving, hasRead, unseen, position ?? null])) ?? "";
}

/** @throws SlctError `bad_request` */
export function readProgress(cursor: string, fieldCount: number): Progress {
  const text = cursorOf(new Map([["cursor", cursor]])) ?? "";
  const [isProving, hasRead, unseen, position] = listIn(text);
  const isField = (one: unknown) => Number.isInteger(one) && Number(one) >= 0 && Number(one) < fieldCount;
  const hasFlags = typeof isProving === "boolean" && typeof hasRead === "boolean";
  const hasFields = Array.isArray(unseen) && unseen.length <= fieldCount && unseen.every(isField);
  if (!hasFlags || !hasFields || (position !== null && typeof position !== "string"))
    return refuse("cursor is not one of this query.");
  return { isProving, hasRead, unseen: unseen as number[], position: position ?? undefined };
}

function listIn(text: string): readonly unknown[] {
  try {
    const list: unknown = JSON.parse(text);
    return Array.isArray(list) ? list : [];
  } catch {
    return [];
  }
}
