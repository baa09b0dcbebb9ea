/** The dialog above the page, and the message after an action. The dialogs of changes: change.tsx. */
import type { ComponentChild, ComponentChildren, ComponentType } from "preact";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { cell } from "../data/cell.ts";
import { Button } from "./page.tsx";

/** The open dialog: a notice that the user only reads, or a component that draws a {@link Dialog}. */
export const question = cell<{ title: string; text: ComponentChild } | ComponentType | undefined>(undefined);
export const toast = cell("");
const toastMs = 6000;

export function showError({ message }: Error): void {
  question.set({ title: "That has not worked", text: <p role="alert">{message}</p> });
}

export function Overlay() {
  const Asked = question.use();
  const message = toast.use();
  useEffect(() => {
    const timer = setTimeout(() => toast.set(""), toastMs);
    return () => clearTimeout(timer);
  }, [message]);
  const notice = typeof Asked === "object" && (
    <Dialog key={Asked} title={Asked.title} leave="Close">
      <div class="soft">{Asked.text}</div>
    </Dialog>
  );
  return [typeof Asked === "function" ? <Asked /> : notice, <output class="toast">{message}</output>];
}

interface DialogProps {
  readonly title: string;
  /** The text of the button that closes the dialog. */
  readonly leave: string;
  readonly confirm?: ComponentChild;
  /** This stays in sight with the buttons, while the children scroll. */
  readonly status?: ComponentChild;
  readonly isBusy?: boolean;
  readonly children: ComponentChildren;
}

export function Dialog({ title, leave, confirm, status, isBusy = false, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const own = useRef(question.get()).current;
  useLayoutEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    dialog.current?.showModal();
    // The focus is never on the confirmation, and a long dialog is read from its top.
    dialog.current?.querySelector<HTMLElement>(".fields label > *, button")?.focus({ preventScroll: true });
    dialog.current?.scrollTo(0, 0);
    return () => {
      dialog.current?.close();
      opener?.focus({ preventScroll: true });
    };
  }, []);
  const close = () => question.get() === own && question.set(undefined);
  return (
    <dialog ref={dialog} class="box" aria-label={title} aria-busy={isBusy} onCancel={close} onClose={close}>
      <h1>{title}</h1>
      {children}
      <div class="foot">
        {status}
        <div class="row">
          <Button text={leave} run={close} />
          {confirm}
        </div>
      </div>
    </dialog>
  );
}
