/**
 * Reads a schedule from its state, and has the words in which the command and the console show it.
 */
import { splitId } from "../../protocol/frozen/names.ts";
import { prefixOf, scheduleName } from "../../protocol/names.ts";
import type { StateOut } from "../../protocol/http/responses.ts";

/** Undefined if the schedule was removed or has ended. `View` is `ScheduleView` of the SDK, which owns the options. */
export function scheduleIn<View>({ ID, Status, Vars = {} }: StateOut): View | undefined {
  const { times, declared: _, ...shown } = Vars;
  if (times === undefined || Status === "done" || Status === "failed") return undefined;
  return { name: splitId(ID).id.slice(prefixOf(scheduleName).length), ...(times as object), ...shown } as View;
}

/** What `ScheduleView` of the SDK has, as far as these words need it. */
interface Shown {
  readonly cron?: string | undefined;
  readonly timeZone?: string | undefined;
  readonly every?: string | number | undefined;
  readonly overlap?: string | undefined;
  readonly missed?: string | undefined;
  readonly labels?: Readonly<Record<string, string>>;
}

export const scheduleTexts = {
  when: ({ cron, timeZone, every }: Shown) =>
    cron === undefined ? `every ${every}${typeof every === "number" ? "ms" : ""}` : `${cron} (${timeZone || "UTC"})`,
  options: ({ overlap = "skip", missed = "one" }: Shown) => `overlap: ${overlap}, missed: ${missed}`,
  labels: ({ labels }: Shown) =>
    Object.entries(labels ?? {})
      .map((pair) => pair.join("="))
      .join(", "),
} as const;
