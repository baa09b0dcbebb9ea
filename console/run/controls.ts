/** Turns the actions of an explanation into the buttons, links and advice of a page. Pure. */
import { changesByHand, objectionToChange } from "../../runs/format/internal.ts";
import { repairPrefaces, type Action, type RepairAdvice } from "../../runs/views/advice.ts";

export interface Page {
  /** The run or the state that the page shows. */
  readonly id: string;
  /** This is false on the page of a state, where a signal is sent straight to its channel. */
  readonly isRun: boolean;
  readonly mayWrite: (name: string) => boolean;
  /** Default: `mayWrite`. */
  readonly maySignal?: (id: string) => boolean;
}

const changes = {
  previewRetry: "Retry",
  retry: "Retry",
  resume: "Resume",
  cancel: "Cancel",
  terminate: "Terminate",
} as const;
export type RunChange = (typeof changes)[keyof typeof changes];

/** A button that opens a dialog, or a link to another page. */
export type Control = { readonly text: string } & (
  | { readonly kind: "tell"; readonly inbox: string }
  | { readonly kind: "send" | "receive"; readonly chan: string }
  | { readonly kind: "ask"; readonly id: string; readonly name: string }
  | { readonly kind: "change"; readonly id: string; readonly change: RunChange }
  | { readonly kind: "repair"; readonly repair: RepairAdvice; readonly preface: string }
  | { readonly kind: "open"; readonly id: string }
  | { readonly kind: "retrying"; readonly type: string }
  | { readonly kind: "workers" | "limits" }
);

export function controlsOf(actions: readonly Action[], page: Page): Control[] {
  const controls = actions.flatMap((action) => controlOf(action, page) ?? []);
  return [...new Map(controls.map((control) => [control.text, control])).values()];
}

function controlOf(action: Action, page: Page): Control | undefined {
  const { maySignal = page.mayWrite } = page;
  const open = (id: string): Control | undefined =>
    id === page.id ? undefined : { kind: "open", id, text: `Open ${id}` };
  const atChannel = (kind: "send" | "receive", chan: string): Control | undefined =>
    page.mayWrite(chan) && changesByHand(chan).includes(kind)
      ? { kind, chan, text: `${kind === "send" ? "Send to" : "Receive from"} ${chan}…` }
      : undefined;
  switch (action.kind) {
    case "tell":
      if (!page.isRun || action.id !== page.id) return atChannel("send", action.chan);
      return maySignal(action.id) ? { kind: "tell", inbox: action.inbox, text: `Tell ${action.inbox}…` } : undefined;
    case "send":
    case "resolve":
      return atChannel("send", action.chan);
    case "receive":
      return atChannel("receive", action.chan);
    case "listRetrying":
      return { kind: "retrying", type: action.type, text: `Retrying runs of ${action.type}` };
    case "listWorkers":
      return { kind: "workers", text: "See the workers" };
    case "listLimits":
    case "setLimit":
      return { kind: "limits", text: "See the limits" };
    case "ask": {
      const { id, name } = action;
      return maySignal(id) ? { kind: "ask", id, name, text: `Ask ${name}…` } : undefined;
    }
    case "previewRetry":
    case "resume":
    case "retry":
    case "cancel":
    case "terminate": {
      const { id, kind } = action;
      const isRefused = (kind === "cancel" || kind === "terminate") && objectionToChange(id, kind) !== undefined;
      // The page of a state has its own button that resumes it.
      if (!page.mayWrite(id) || isRefused || "isState" in action) return open(id);
      return { kind: "change", id, change: changes[kind], text: `${changes[kind]} ${id}…` };
    }
    case "explain":
    case "watch":
    case "timeline":
    case "history":
    case "data":
      return open(action.id);
  }
}

export function repairControlsOf(repairs: readonly RepairAdvice[], page: Page) {
  return repairs.flatMap((repair): Extract<Control, { kind: "repair" }>[] => {
    const { id, kind } = repair;
    const step = "step" in repair ? repair.step : "";
    const texts = {
      tryNow: `Try ${id} now…`,
      settle: `Settle ${step} of ${id}…`,
      reset: `Reset ${id}…`,
      changeVersion: `Reset ${id}…`,
    };
    return page.mayWrite(id) ? [{ kind: "repair", repair, preface: repairPrefaces[kind], text: texts[kind] }] : [];
  });
}

/** A sentence for each action that has a preface, and for a cancellation that is the way out. */
export function adviceOf(actions: readonly Action[]): string[] {
  return actions.flatMap((action) => {
    const plain = action === actions[0] && action.kind === "cancel" ? "Next:" : undefined;
    const preface = action.preface?.replace(/^./, (first) => first.toUpperCase()) ?? plain;
    return preface === undefined ? [] : `${preface} ${verbOf(action)}.`;
  });
}

function verbOf(action: Action): string {
  if (action.kind === "setLimit") return "change the limit";
  if (action.kind === "listWorkers") return "look for it among the workers";
  return "id" in action ? `${action.kind} ${action.id}` : action.kind;
}
