/**
 * Tells a misspelt name from one that somebody has added on purpose: `Selcts` is a mistake, `Note` is not.
 *
 * A name is near another one if both begin with the same character and few edits lie between them. An edit adds, drops
 * or replaces a character, or swaps two neighbours (Damerau's distance). People rarely mistype the first letter, but
 * many other words differ there: `Cars` and `Vars`, `Old` and `Hold`.
 */

/** Other words that are as near to a name as its typos are. */
const ordinary: ReadonlySet<string> = new Set([
  "chain",
  "char",
  "chat",
  "clone",
  "closed",
  "date",
  "filed",
  "held",
  "made",
  "male",
  "span",
]);

/** The name that is probably meant; undefined if `given` is near none. Case and separators do not count. */
export function nearest(given: string, known: Iterable<string>): string | undefined {
  const written = plain(given);
  let best: { readonly name: string; readonly edits: number } | undefined;
  for (const name of known) {
    const right = plain(name);
    const edits = editsBetween(written, right);
    if (edits !== undefined && edits < (best?.edits ?? Infinity)) best = { name, edits };
  }
  return best?.name;
}

/** `not_before` → `notbefore` */
function plain(name: string): string {
  return name.toLowerCase().replace(/[^\p{L}\p{N}]/gu, "");
}

/** The number of edits, if there are few enough. */
function editsBetween(written: string, right: string): number | undefined {
  if (written === right) return 0;
  if (Math.abs(written.length - right.length) > 2 || ordinary.has(written)) return undefined;
  const swapped = written[0] === right[1] && written[1] === right[0];
  if (written[0] !== right[0] && !swapped) return undefined;
  // One edit turns a short name into many other words, so only swapped characters count there.
  if (right.length < 4 && sortedCharacters(written) !== sortedCharacters(right)) return undefined;
  const edits = distance(written, right);
  return edits <= (right.length < 8 ? 1 : 2) ? edits : undefined;
}

function sortedCharacters(name: string): string {
  return [...name].sort().join("");
}

function distance(a: string, b: string): number {
  let beforeLast: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i += 1) {
    const row = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const same = a[i - 1] === b[j - 1];
      const swap = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      row[j] = Math.min(
        (last[j] ?? 0) + 1,
        (row[j - 1] ?? 0) + 1,
        (last[j - 1] ?? 0) + (same ? 0 : 1),
        swap ? (beforeLast[j - 2] ?? 0) + 1 : Infinity,
      );
    }
    beforeLast = last;
    last = row;
  }
  return last[b.length] ?? 0;
}
