/**
 * Text with times in it. The times stay numbers, so that a terminal prints them once and a page keeps them current.
 */

export type Time =
  | { readonly kind: "age"; readonly sinceMs: number }
  | { readonly kind: "countdown"; readonly untilMs: number }
  | { readonly kind: "duration"; readonly ms: number };

export type Phrase = readonly (string | Time)[];

export const age = (sinceMs: number): Time => ({ kind: "age", sinceMs });
export const countdown = (untilMs: number): Time => ({ kind: "countdown", untilMs });
export const duration = (ms: number): Time => ({ kind: "duration", ms });

export function joined(phrases: readonly Phrase[], separator: string): Phrase {
  return phrases.flatMap((phrase, at) => (at === 0 ? phrase : [separator, ...phrase]));
}

/** `1 run`, `2 runs`. */
export function countText(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}
