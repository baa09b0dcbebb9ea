/**
 * Reads the key of a run that a schedule has started. `runKey` of sdk/library/schedules/scheduler.ts writes it.
 */

const ending = String.raw`(\d{4}-\d\d-\d\dT[\d:.]{12}Z)(?:-[\da-f]{8})?$`;

/** The time for which the run was due. */
export function timeInKey(key: string): number | undefined {
  const [, time = ""] = new RegExp(`-${ending}`).exec(key) ?? [];
  // eslint-disable-next-line no-restricted-globals -- it reads no clock
  return Date.parse(time) || undefined;
}

/**
 * Whether `text` is exactly the part of a key that follows the name of its schedule. A prefix is not enough to find the
 * runs of a schedule, because the name of another schedule can begin with the same text.
 */
export function isTimeOfKey(text: string): boolean {
  return new RegExp(`^${ending}`).test(text);
}
