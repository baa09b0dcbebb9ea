/** The question before an action, and the message after it. */
import type { ComponentChild } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { cell } from "../data/cell.js";
import { refresh } from "../data/live.js";
import { Button } from "./page.js";

export interface Question {
  readonly title: string;
  readonly text: ComponentChild;
  /** The first value of each field, by its label. A field for JSON has several lines, and false is a check box. */
  readonly fields?: Record<string, string | false>;
  /** The action, which gets the values of the fields. Its button shows the first word of the title. */
  readonly run?: (...values: string[]) => Promise<unknown>;
  /** Gets the values of the fields after a click on a check box, also on one in `text`. */
  readonly toggled?: (...values: string[]) => void;
}

export const question = cell<Question | undefined>(undefined);
export const toast = cell("");
const toastMs = 6000;

/** Reports how an action without a question has ended. An error stays until the user has read it. */
export async function report(action: Promise<unknown>, done: string): Promise<void> {
  await action.then(() => toast.set(done), showError);
  refresh();
}

export function showError({ message }: Error): void {
  question.set({ title: "That has not worked", text: <p role="alert">{message}</p> });
}

export function Overlay() {
  const asked = question.use();
  const message = toast.use();
  useEffect(() => {
    const timer = setTimeout(() => toast.set(""), toastMs);
    return () => clearTimeout(timer);
  }, [message]);
  return [asked && <Dialog key={asked} {...asked} />, <output class="toast">{message}</output>];
}

function Dialog({ title, text, fields = {}, run, toggled }: Question) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [{ isBusy, problem }, setState] = useState({ isBusy: false, problem: "" });
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const close = () => dialog.current?.close();
  function values() {
    const inputs = [...(dialog.current?.querySelectorAll<HTMLInputElement>(":scope > label > *") ?? [])];
    return inputs.map(({ type, value, checked }) => (type === "checkbox" ? String(checked) : value));
  }
  function changed({ target }: Event) {
    if ((target as HTMLInputElement).type !== "checkbox" || !toggled) return;
    setState({ isBusy, problem: "" });
    toggled(...values());
  }
  async function submit() {
    if (isBusy) return;
    setState({ isBusy: true, problem: "" });
    try {
      await run?.(...values());
      close();
    } catch (error) {
      setState({ isBusy: false, problem: (error as Error).message });
    }
    refresh();
  }
  return (
    <dialog ref={dialog} class="box" aria-label={title} aria-busy={isBusy} onChange={changed}>
      <h1>{title}</h1>
      <div class="soft">{text}</div>
      {Object.entries(fields).map(([label, value]) => (
        <label>
          {label}{" "}
          {value === false ? (
            <input type="checkbox" />
          ) : label.includes("JSON") ? (
            <textarea defaultValue={value} spellcheck={false} />
          ) : (
            <input defaultValue={value} spellcheck={false} autocomplete="off" />
          )}
        </label>
      ))}
      {problem && <p role="alert">{problem}</p>}
      <div class="row">
        <Button text={run ? "Not now" : "Close"} run={close} />
        {run && <Button text={title.replace(/ .*/s, "")} look="main" run={submit} />}
      </div>
    </dialog>
  );
}
