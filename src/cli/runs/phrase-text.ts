/**
 * Writes a phrase of an explanation, with its times as they are at one moment.
 */
import type { Phrase, Time } from "../../../runs/views/phrase.ts";
import { ageText, spanText } from "../output/text.ts";

export function phraseText(phrase: Phrase, nowMs: number): string {
  return phrase.map((part) => (typeof part === "string" ? part : lengthText(part, nowMs))).join("");
}

function lengthText(time: Time, nowMs: number): string {
  switch (time.kind) {
    case "age":
      return ageText(nowMs - time.sinceMs);
    case "countdown":
      return ageText(time.untilMs - nowMs);
    case "duration":
      return spanText(time.ms);
  }
}
