/**
 * Prints a case for a reader: its program, what happened, the violations, and the command that plays it again.
 */
import { channelNames, numbersOf, workflowNames, type Block, type Case, type Program, type Statement } from "./case.ts";
import type { Event, EventOf, History, Run } from "./history.ts";
import type { Verdict } from "./judge.ts";

export function reportOf(played: Case, history: History, verdict: Verdict): string {
  return `${accountOf(played, history, verdict)}\n\nnpm run ledger -- --case '${JSON.stringify(played)}'`;
}

/** The report without the command. */
export function accountOf(played: Case, history: History, verdict: Verdict): string {
  const violations = [...verdict].map(([rule, sentence]) => `${rule}: ${sentence}`);
  const parts = [
    programLines(played.program),
    storyLines(history),
    violations.length > 0 ? violations : ["no rule is broken"],
  ];
  return parts.map((lines) => lines.join("\n")).join("\n\n");
}

/** Each statement has the number that its paths have. */
function programLines(program: Program): string[] {
  const numbers = numbersOf(program);
  const blockLines = (block: Block, indent: string): string[] =>
    block.flatMap((statement: Statement) => [
      `${indent}${statement.kind}${numbers.get(statement)} ${fieldsOf(statement)}`,
      ...("body" in statement ? blockLines(statement.body, `${indent}  `) : []),
      ...("other" in statement ? [`${indent}other`, ...blockLines(statement.other, `${indent}  `)] : []),
    ]);
  const workflows = workflowNames.flatMap((name) => {
    const definition = program[name];
    return definition ? [`${name} ${fieldsOf(definition)}`, ...blockLines(definition.body, "  ")] : [];
  });
  return [`program ${fieldsOf(program)}`, ...workflows];
}

function fieldsOf(part: object): string {
  const shownElsewhere: readonly string[] = ["kind", "body", "other", ...workflowNames];
  const fields = Object.entries(part).filter(([name, value]) => !shownElsewhere.includes(name) && value !== undefined);
  return fields.map(([name, value]) => `${name}=${JSON.stringify(value)}`).join(" ");
}

function storyLines({ events }: History): string[] {
  const beginMs = events[0]?.atMs ?? 0;
  const keys = [...new Set(events.flatMap((event) => (event.is === "call" ? event.key : [])))];
  let shown: readonly string[] = [];
  return events.flatMap((event) => {
    let lines = linesOf(event, keys);
    if (event.is === "look") {
      // A look shows only what has changed.
      const earlier = shown;
      shown = lines;
      lines = lines.filter((line) => !earlier.includes(line));
    }
    return lines.map((line) => `${((event.atMs - beginMs) / 1000).toFixed(1).padStart(10)} s  ${line}`);
  });
}

function linesOf(event: Event, keys: readonly string[]): string[] {
  if (isChannelEvent(event)) return channelLines(event);
  switch (event.is) {
    case "call": {
      const how = [`key ${keys.indexOf(event.key) + 1}`, event.worker?.name ?? "by hand", event.receipt, event.books];
      return [`${event.path}: ${how.filter(Boolean).join(", ")}${event.hasFailed ? `, ${event.fails}` : ""}`];
    }
    case "refunded":
      return [`${event.receipt} is refunded`];
    case "wait":
      return [`${event.path} gets ${event.value ?? "its timer"}`];
    case "started":
      return [`${event.id} is started${event.priority === 0 ? "" : ` with priority ${event.priority}`}`];
    case "sent":
      return [`the event ${event.event} is sent`];
    case "handled":
      return [`${event.run} gets the events ${event.events.join(", ")}`];
    case "repeated":
      return [`${event.request} arrives again`];
    case "stop":
      return [event.isStopped ? "main is stopped" : "the stop of main ends"];
    case "scheduled":
      return [`a schedule with the overlap ${event.overlap} is set`];
    case "booked":
      return [`${event.path} books "${event.value}"`];
    case "told":
      return [`${event.run.ID} is told "${event.value}"`];
    case "asked":
      return [`"${event.value}" gets the response ${String(event.response)}`];
    case "approved":
      return [`${event.quote} is approved`];
    case "verb":
      return verbLines(event);
    case "look":
      return event.runs.map(statusOf);
    case "completed":
      return [`${event.run.ID} has returned ${JSON.stringify(event.output)} ${fieldsOf(event.vars)}`.trim()];
    case "hired":
      return [`${event.worker.name} starts with version ${event.worker.version} on the SDK ${event.worker.release}`];
    case "last write":
      return [];
    case "died":
      return [`${event.worker.name} is killed`];
    case "all fixed":
      return ["all is fixed"];
    case "note":
      return [event.text];
    case "response":
    case "charged":
    case "begin":
    case "result":
    case "counted":
    case "changed":
    case "draw":
    case "bug":
    case "shield":
    case "caught":
    case "time":
    case "audit":
    case "escaped":
      return [];
  }
}

const channelEvents = [
  "offered",
  "met",
  "receipt",
  "withdrawn",
  "posted",
  "traded",
  "declined",
  "lines",
  "drained",
] as const;
type ChannelEvent = EventOf<(typeof channelEvents)[number]>;

function isChannelEvent(event: Event): event is ChannelEvent {
  return channelEvents.some((is) => is === event.is);
}

function channelLines(event: ChannelEvent): string[] {
  switch (event.is) {
    case "offered":
      return [`${event.path} offers ${event.sides.map(({ op, chan }) => `${op} ${chan}`).join(", ")}`];
    case "met":
      return [`${event.path} has ${event.op === "send" ? "sent" : "received"} ${event.value}`];
    case "receipt":
      return [`the receipt of ${event.value} says ${event.party ?? "nothing in time"}`];
    case "withdrawn":
      return [`${event.path} ${event.isLate ? "gets its timer" : "has ended"}`];
    case "posted":
      return [`a client offers ${event.value}`];
    case "traded":
      return [`a client has ${event.op === "send" ? "sent" : "received"} ${event.value}`];
    case "declined":
      return [`nobody takes ${event.value}`];
    case "lines":
      return event.changes
        .filter(({ Chan }) => channelNames.some((chan) => chan === Chan))
        .map(({ run, Kind, Chan, Index }) => `  entry ${Index}: ${run} ${Kind} at ${Chan}`);
    case "drained":
      return event.holdings.filter(({ isListed }) => isListed).map(({ run, value }) => `${run.ID} lists ${value}`);
  }
}

function verbLines({ verb, run, options, dryRun, refusal }: EventOf<"verb">): string[] {
  const head = `${verb.toUpperCase()} ${run.ID} ${fieldsOf(options)}`;
  if (refusal !== undefined) return [`${head} is refused: ${refusal.message}`];
  if (dryRun === undefined) return [head];
  const { Again, SetAside = [], Owed, Cancelled, Deleted, Signals, Dropped, Warnings } = dryRun;
  const listed = (word: string, entries: typeof Again) =>
    entries.map(
      ({ ID, Kind, Name = "", Child = "", Keys }) => `  ${word}: ${ID} ${Kind} ${Name} ${Child} with ${Keys} keys`,
    );
  const others = fieldsOf({ Owed, Cancelled, Deleted, Signals, Dropped, Warnings });
  const aside = SetAside.map(({ ID, Kind, Name = "", Child = "" }) => `  set aside: ${ID} ${Kind} ${Name} ${Child}`);
  return [head, ...listed("again", Again), ...aside, ...(others ? [`  ${others}`] : [])];
}

function statusOf({ ID, path, Status, Problem, Error }: Run): string {
  const why = Problem ? `${Problem.Code}: ${Problem.Message}` : Error?.Message;
  return `${ID} at ${path} is ${Status}${why === undefined ? "" : ` (${why})`}`;
}
