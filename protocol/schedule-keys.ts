/**
 * The key of a run that a schedule starts. It has the time for which the run is due.
 */

/** @param trigger tells a triggered run from others of the same moment */
export function runKey(name: string, at: number, trigger?: string): string {
  // eslint-disable-next-line no-restricted-globals -- it reads no clock
  return `${name}-${new Date(at).toISOString()}${trigger === undefined ? "" : `-${trigger.slice(0, 8)}`}`;
}

/** The time that {@link runKey} has written. */
export function timeInKey(key: string): number | undefined {
  const [, time = ""] = /-(\d{4}-\d\d-\d\dT[\d:.]{12}Z)(?:-[\da-f]{8})?$/.exec(key) ?? [];
  // eslint-disable-next-line no-restricted-globals -- it reads no clock
  return Date.parse(time) || undefined;
}
