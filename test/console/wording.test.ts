import { expect, test } from "vitest";
import { inOwnWords } from "../../console/data/wording.ts";

test.for([
  ['To accept this risk, give "force".', "To accept this risk, tick “Force it”."],
  ['With "force", a resume would set aside pay.', "With “Force it”, a resume would set aside pay."],
  ['Give "dropSignals", and send them again.', "Tick “Drop the signals”, and send them again."],
  ['"dropSignals" drops no value.', "“Drop the signals” drops no value."],
  ['Give "from" with 3.1.', "In the timeline, choose operation 3.1."],
  ['If you want that, give "from", such as "start".', "If you want that, choose a row of the timeline, such as start."],
  ['Retry it without "from" first.', "Retry it without a chosen step first."],
  ['A retry with "now" tries it.', "A retry with “Try now” tries it."],
  ['It has executed "force" and "from".', 'It has executed "force" and "from".'],
] as const)("%s", ([refusal, shown]) => expect(inOwnWords(refusal)).toBe(shown));
