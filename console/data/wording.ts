/** A refusal names its options as the SDK does. The console has buttons and check boxes in their place. Pure. */

export const forceLabel = "“Force it”";

/** Each pattern has the words around the option, because a step may have the name of an option too. */
const phrases: readonly (readonly [RegExp, string])[] = [
  [/\bgive "force"/g, `tick ${forceLabel}`],
  [/\b(with|without|or|needs) "force"/gi, `$1 ${forceLabel}`],
  [/\bGive "dropSignals"/g, "Tick “Drop the signals”"],
  [/\bgive "dropSignals"/g, "tick “Drop the signals”"],
  [/(^|\. |\bwith |\bwithout )"dropSignals"/gi, "$1“Drop the signals”"],
  [/\bgive "from"(,| with) (such as )?"start"/g, "choose a row of the timeline, such as start"],
  [/\bGive "from" with /g, "In the timeline, choose operation "],
  [/\bgive "from" with /g, "in the timeline, choose operation "],
  [/\bname it in "from"/g, "choose it in the timeline and press “Retry from here”"],
  [/\bwith(out)? "from"/gi, "with$1 a chosen step"],
  [/\byou can name it in "accept"/g, "you can accept that"],
  [/\b(give|with) "now"/gi, "$1 “Try now”"],
  [/ To let the signal wait for its start, give "ahead"\./g, ""],
  [/\bwith `slct state rm`/g, "on the page of its raw state"],
];

export function inOwnWords(message: string): string {
  return phrases.reduce((text, [pattern, words]) => text.replace(pattern, words), message);
}
