/**
 * Reads the XML of S3: errors and lists. Both are flat, and no element contains one of the same name.
 */
import type { Listed } from "../store.ts";

export interface Page {
  readonly objects: readonly Listed[];
  /** The common prefixes, in a list with a delimiter. */
  readonly prefixes: readonly string[];
  /** The token for the next page. */
  readonly next: string | undefined;
}

/** @returns undefined unless this is a whole response of ListObjectsV2 */
export function parsePage(xml: string): Page | undefined {
  if (!/<\/ListBucketResult>\s*$/.test(xml)) return undefined;
  // A server that ignores `encoding-type` does not repeat it.
  const isEncoded = textOf(xml, "EncodingType") === "url";
  const keyIn = (element: string, name: string) => {
    const text = textOf(element, name);
    return isEncoded && text !== undefined ? decodeKey(text) : text;
  };
  const objects: Listed[] = [];
  for (const [contents] of xml.matchAll(/<Contents>.*?<\/Contents>/gs)) {
    const key = keyIn(contents, "Key");
    const bytes = Number(textOf(contents, "Size"));
    if (key === undefined || !Number.isSafeInteger(bytes)) return undefined;
    objects.push({ key, bytes });
  }
  const common = [...xml.matchAll(/<CommonPrefixes>.*?<\/CommonPrefixes>/gs)];
  const prefixes = common.flatMap(([element]) => keyIn(element, "Prefix") ?? []);
  if (textOf(xml, "IsTruncated") !== "true") return { objects, prefixes, next: undefined };
  const next = textOf(xml, "NextContinuationToken");
  return next ? { objects, prefixes, next } : undefined;
}

/** The text of the first element with this name. */
export function textOf(xml: string, name: string): string | undefined {
  return new RegExp(`<${name}>([^<]*)</${name}>`).exec(xml)?.[1]?.replace(/&(#?\w+);/g, resolveEntity);
}

const entities = new Map(Object.entries({ amp: "&", lt: "<", gt: ">", quot: '"', apos: "'" }));

function resolveEntity(whole: string, name: string): string {
  if (!name.startsWith("#")) return entities.get(name) ?? whole;
  const point = Number(name.replace("#", "0"));
  return point <= 0x10ffff ? String.fromCodePoint(point) : whole;
}

/** S3 encodes as forms do: a space is `+`, and a plus is `%2B`. */
function decodeKey(text: string): string | undefined {
  try {
    return decodeURIComponent(text.replaceAll("+", " "));
  } catch {
    return undefined;
  }
}
