/**
 * Reads the key of a run that a schedule has started. `runKey` of sdk/library/schedules/scheduler.ts writes it.
 */

/** The time for which the run was due. */
export function timeInKey(key: string): number | undefined {
  const [, time = ""] = /-(\d{4}-\d\d-\d\dT[\d:.]{12}Z)(?:-[\da-f]{8})?$/.exec(key) ?? [];
  // eslint-disable-next-line no-restricted-globals -- it reads no clock
  return Date.parse(time) || undefined;
}
