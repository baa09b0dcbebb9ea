/** Turns the actions of an explanation into the buttons, links and advice of a page. Pure. */
import type { Action } from "../../runs/views/advice.js";

export interface Page {
  /** The run or the state that the page shows. */
  readonly id: string;
  /** This is false on the page of a state, where a signal is sent straight to its channel. */
  readonly isRun: boolean;
  readonly mayWrite: (name: string) => boolean;
}

/** A button that opens a dialog, or a link to another page. */
export type Control = { readonly text: string } & (
  | { readonly kind: "tell"; readonly inbox: string }
  | { readonly kind: "send" | "receive"; readonly chan: string }
  | { readonly kind: "open"; readonly id: string }
  | { readonly kind: "retrying"; readonly type: string }
  | { readonly kind: "workers" }
);

export function controlsOf(actions: readonly Action[], page: Page): Control[] {
  const controls = actions.flatMap((action) => controlOf(action, page) ?? []);
  return [...new Map(controls.map((control) => [control.text, control])).values()];
}

function controlOf(action: Action, page: Page): Control | undefined {
  const atChannel = (kind: "send" | "receive", chan: string): Control | undefined =>
    page.mayWrite(chan) ? { kind, chan, text: `${kind === "send" ? "Send to" : "Receive from"} ${chan}…` } : undefined;
  switch (action.kind) {
    case "tell":
      if (!page.isRun || action.id !== page.id) return atChannel("send", action.chan);
      return page.mayWrite(action.id)
        ? { kind: "tell", inbox: action.inbox, text: `Tell ${action.inbox}…` }
        : undefined;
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
      return { kind: "workers", text: "See the limits" };
    case "ask":
    case "explain":
    case "watch":
    case "timeline":
    case "history":
    case "data":
    case "previewRetry":
    case "resume":
    case "retry":
    case "cancel":
    case "terminate":
      // The page of a run or a state has its records, and the buttons that change it.
      return action.id === page.id ? undefined : { kind: "open", id: action.id, text: `Open ${action.id}` };
  }
}

/** A sentence for each action that has a preface. */
export function adviceOf(actions: readonly Action[]): string[] {
  return actions.flatMap((action) => {
    const preface = action.preface?.replace(/^./, (first) => first.toUpperCase());
    return preface === undefined ? [] : `${preface} ${verbOf(action)}.`;
  });
}

function verbOf(action: Action): string {
  if (action.kind === "setLimit") return "change the limit";
  if (action.kind === "listWorkers") return "look for it among the workers";
  return "id" in action ? `${action.kind} ${action.id}` : action.kind;
}
