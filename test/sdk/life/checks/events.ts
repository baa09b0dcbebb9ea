/**
 * Invariants 7 and 9: events reach their code, and the schedule starts its runs.
 */
import type { News } from "../follow.js";
import { graceMs, type Model, type Sent, type Violation } from "../model.js";

export const scheduleEveryMs = 60_000;

export function* checkEvents(model: Model, news: News): Iterable<Violation> {
  for (const fact of news.facts) {
    if (fact.kind === "event" && Array.isArray(fact.input) !== fact.wantsList)
      yield { rule: "shape", text: `code that takes ${fact.wantsList ? "a list" : "one event"} got another input` };
  }
  for (const sent of model.events) {
    const what = `event ${sent.event.n} of ${sent.to}/${sent.key}`;
    if (sent.handlings.size > 1) yield { rule: "twice", text: `${what} was handled twice` };
    if (model.isCalm && isLost(model, sent, news)) yield { rule: "lost", sent, text: `${what} is lost` };
  }
  if (model.isCalm) yield* checkSchedule(model);
}

/** A run that is open or has failed may still keep the event. A failed window keeps it in its input. */
function isLost(model: Model, sent: Sent, { listed }: News): boolean {
  if (sent.handlings.size > 0 || sent.event.isDeep || !model.isPast(sent.atMs)) return false;
  const keepers = listed.filter(({ ID }) => ID === `${sent.to}/${sent.key}` || ID.startsWith(`index/${sent.key}/`));
  const mayKeep = keepers.some(
    ({ Type, Status }) => Status !== "completed" && (Type !== "edits" || Status !== "failed"),
  );
  return !mayKeep && !mayBeSuperseded(model, sent);
}

function mayBeSuperseded({ events }: Model, sent: Sent): boolean {
  const later = events.slice(events.indexOf(sent) + 1).filter(({ to, key }) => to === sent.to && key === sent.key);
  const next = later.find(({ handlings, event }) => handlings.size > 0 || event.isDeep);
  return sent.to === "edits" && next !== undefined && (sent.isDebounced || (next.wasAlone ?? next.isDebounced));
}

/** After a time without workers, the schedule starts one run for the times that it has missed. */
function* checkSchedule({ schedule, runs, nowMs }: Model): Iterable<Violation> {
  const dueMs = Math.floor((nowMs - graceMs) / scheduleEveryMs) * scheduleEveryMs;
  if (schedule === undefined || dueMs <= schedule.sinceMs) return;
  if (runs.some(({ way, createdMs }) => way === "schedule" && createdMs >= dueMs)) return;
  yield { rule: "schedule", text: `the schedule has started no run for ${new Date(dueMs).toISOString()}` };
}
