/**
 * The only way in which the console changes something. data/change.ts has the rules for one change.
 *
 * A dialog sends one Request-Id, is busy until it knows the outcome, and checks that what it has shown is still true.
 */
import type { ComponentChild, ComponentType } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { cell } from "../data/cell.ts";
import { Attempt, type Change, type Ending, type Outcome } from "../data/change.ts";
import { refresh } from "../data/live.ts";
import { Dialog, question, toast } from "./dialog.tsx";
import { Button } from "./page.tsx";
import { count, number } from "./time.tsx";

export interface Question {
  /** Its first word is the text of the confirmation. */
  readonly title: string;
  readonly text?: ComponentChild;
  /** The first value of each field, by its label. A field for JSON has several lines, and false is a check box. */
  readonly fields?: Record<string, string | false>;
}

/** Opens a dialog, and makes the change when the user confirms it. */
export function askToChange(asked: Question & Change): void {
  open(sessionOf(asked));
}

/** Makes a change that needs no confirmation. The dialog opens only if that fails. Return the promise to a `Button`. */
export function changeAtOnce(asked: Omit<Question, "fields"> & Change): Promise<void> {
  return confirm(sessionOf(asked));
}

/** Makes a change to each of several things. `send` gives false for one that needed no change. */
export function askToChangeAll(asked: Question, all: Changes): void {
  const attempts = new Map([...all.changes].map(([id, change]) => [id, new Attempt(change)]));
  const totals = { changed: 0, needless: 0 };
  const session: Session = newSession(asked, attempts, () => makeAll(session, attempts, { ...all, totals }));
  open(session);
}

interface Changes {
  readonly noun: string;
  /** The change of each thing, by its ID. */
  readonly changes: ReadonlyMap<string, Change<boolean>>;
  /** Gets the ID of each thing that is dealt with. */
  readonly done: (id: string) => void;
}

/** The state of a dialog. It outlasts the dialog, because a response may come after that has closed. */
interface Session extends Question {
  readonly values: string[];
  /** The changes that are still to make. The key of a single change is empty. */
  readonly attempts: ReadonlyMap<string, Attempt<unknown>>;
  readonly make: () => Promise<{ readonly outcome: Outcome } | { readonly problem: string }>;
  readonly status: ReturnType<typeof cell<Status>>;
  /** Counts the rounds of looks. A round ends early when a later one begins. */
  round: number;
  /** The user has closed the dialog, so no further request begins. */
  isLeft: boolean;
  isEdited: boolean;
  Dialog?: ComponentType;
}

type Status = { readonly doing?: "looking" | "sending"; readonly progress?: string; readonly problem?: string };

function newSession(asked: Question, attempts: Session["attempts"], make: Session["make"]): Session {
  const values = Object.values(asked.fields ?? {}).map(String);
  return { ...asked, values, attempts, make, status: cell<Status>({}), round: 0, isLeft: false, isEdited: false };
}

function sessionOf(asked: Question & Change): Session {
  const attempt = new Attempt(asked);
  const session: Session = newSession(asked, new Map([["", attempt]]), async () => {
    const ending = await attempt.make([...session.values]);
    return ending.is === "done" ? { outcome: ending.result } : ending;
  });
  return session;
}

function open(session: Session): void {
  session.isLeft = false;
  session.Dialog = () => <ChangeDialog session={session} />;
  question.set(session.Dialog);
  if (session.round === 0) void lookAtAll(session);
}

const progressOf = (verb: string, at: number, total: number) =>
  total > 1 ? `${verb} ${number(at + 1)} of ${number(total)}…` : `${verb}…`;

async function lookAtAll(session: Session): Promise<void> {
  const { attempts, status, values } = session;
  const round = ++session.round;
  const isCurrent = () => round === session.round && !session.isLeft;
  try {
    for (const [at, attempt] of [...attempts.values()].entries()) {
      if (!isCurrent()) return;
      status.set({ doing: "looking", progress: progressOf("Checking", at, attempts.size) });
      await attempt.look([...values]);
    }
    if (isCurrent()) status.set({});
  } catch (error) {
    if (isCurrent()) status.set({ problem: (error as Error).message });
  }
}

/** The user cannot confirm a dry run that is not yet on the screen. */
function mayConfirm({ attempts, status }: Session): boolean {
  const { doing } = status.get();
  return doing === undefined || (doing === "looking" && [...attempts.values()].every(({ outlook }) => outlook));
}

async function confirm(session: Session): Promise<void> {
  if (!mayConfirm(session)) return;
  session.round += 1;
  session.status.set({ doing: "sending", progress: "Sending…" });
  const end = await session.make();
  refresh();
  const isShown = question.get() !== undefined && question.get() === session.Dialog;
  if ("problem" in end) {
    session.status.set({ problem: end.problem });
    // Another dialog must not be replaced under the user's hands.
    if (question.get() === undefined) open(session);
    else if (!isShown) toast.set(`${session.title}: ${end.problem}`);
  } else if (typeof end.outcome !== "string") question.set(end.outcome);
  else {
    if (isShown) question.set(undefined);
    toast.set(end.outcome);
  }
}

/** A refusal stops no other change. An unknown outcome does, because the next response would be lost too. */
async function makeAll(
  session: Session,
  attempts: Map<string, Attempt<boolean>>,
  { noun, done, totals }: Changes & { totals: { changed: number; needless: number } },
): ReturnType<Session["make"]> {
  const values = [...session.values];
  const accepted = Array.from(attempts, ([id, attempt]) => ({ id, attempt, outlook: attempt.outlook }));
  const problems: string[] = [];
  for (const [at, { id, attempt, outlook }] of accepted.entries()) {
    if (session.isLeft) break;
    session.status.set({ doing: "sending", progress: progressOf("Changing", at, accepted.length) });
    const ending: Ending<boolean> = await attempt.make(values, outlook);
    if (ending.is === "done" || ending.is === "needless") {
      totals[ending.is === "done" && ending.result ? "changed" : "needless"] += 1;
      attempts.delete(id);
      done(id);
    } else problems.push(`${id}: ${ending.problem}`);
    if (ending.is === "unknown") break;
  }
  const inDoubt = [...attempts.values()].filter(({ isInDoubt }) => isInDoubt).length;
  const sentences = [
    `${count(totals.changed, noun)} changed.`,
    totals.needless > 0 && `${count(totals.needless, noun)} no longer needed it.`,
    attempts.size > inDoubt && `${count(attempts.size - inDoubt, noun)} did not change.`,
  ];
  const summary = sentences.filter(Boolean).join(" ");
  if (problems.length > 0) return { problem: [summary, ...problems].join("\n") };
  return { outcome: attempts.size > 0 ? `Stopped. ${summary}` : summary };
}

function ChangeDialog({ session }: { session: Session }) {
  const { title, text, fields = {}, values, attempts } = session;
  const { doing, progress, problem } = session.status.use();
  useLayoutEffect(
    () => () => {
      session.isLeft = true;
    },
    [],
  );
  const isFixed = doing === "sending" || [...attempts.values()].some(({ isInDoubt }) => isInDoubt);
  const isCheckBox = ({ target }: Event) => (target as HTMLInputElement).type === "checkbox";
  // The key that has opened the dialog must not confirm it, so a field takes Enter only after the user has typed.
  function pressed(event: KeyboardEvent) {
    const isLine = event.target instanceof HTMLInputElement && session.isEdited;
    if (event.key !== "Enter" || event.repeat || event.isComposing) return;
    if (isLine || event.ctrlKey || event.metaKey) void confirm(session);
  }
  function field([label, first]: [string, string | false], at: number) {
    function onInput({ currentTarget }: Event) {
      const { value, checked } = currentTarget as HTMLInputElement;
      values[at] = first === false ? String(checked) : value;
      session.isEdited = true;
    }
    const typed = { defaultValue: values[at], readOnly: isFixed, spellcheck: false, onInput };
    const line = label.includes("JSON") ? <textarea {...typed} /> : <input {...typed} autocomplete="off" />;
    const box = <input type="checkbox" defaultChecked={values[at] === "true"} disabled={isFixed} onInput={onInput} />;
    return <label>{[label, " ", first === false ? box : line]}</label>;
  }
  const verb = title.replace(/ .*/s, "");
  return (
    <Dialog
      title={title}
      leave="Not now"
      isBusy={doing !== undefined}
      status={problem ? <p role="alert">{problem}</p> : <p role="status">{progress}</p>}
      confirm={<Button text={verb} look="main" isBusy={!mayConfirm(session)} run={() => void confirm(session)} />}
    >
      <div class="asked" onChange={(event) => isCheckBox(event) && void lookAtAll(session)} onKeyDown={pressed}>
        <fieldset class="soft" disabled={isFixed}>
          {text && <p>{text}</p>}
          <Outlooks attempts={attempts} />
        </fieldset>
        <div class="fields">{Object.entries(fields).map(field)}</div>
      </div>
    </Dialog>
  );
}

/** A marked row may have left the list, so the dialog names each one. */
function Outlooks({ attempts }: Pick<Session, "attempts">) {
  const all = Array.from(attempts, ([id, { outlook }]) => ({ id, ...outlook }));
  const plain = all.filter(({ id, shown, refusal }) => id && !shown && !refusal).map(({ id }) => id);
  return [
    all.map(({ id, shown, refusal }) => [
      id && (shown ?? refusal) && <h2>{id}</h2>,
      refusal && <p role="alert">{refusal}</p>,
      shown,
    ]),
    plain.length > 0 && <p>{plain.join(", ")}</p>,
  ];
}
