/** The buttons of actions, for one item or for marked rows. A token gets no button for which it has no right. */
import type { ComponentChild } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { cell } from "../data/cell.js";
import { route } from "../data/route.js";
import { mayWrite } from "../data/session.js";
import { question, report } from "./dialog.js";
import { Button } from "./page.js";
import { count } from "./time.js";

type Item = { readonly ID: string };

export interface Action<T> {
  readonly effect: string;
  /** The action needs a confirmation, even for one item. */
  readonly asks?: true;
  /** The input fields of the confirmation. `run` gets their values. */
  readonly fields?: Record<string, string>;
  readonly fits: (item: T) => boolean;
  readonly run: (item: T, ...values: string[]) => Promise<unknown>;
}

/** What an action would do to a marked row, and the call that does just that. */
export interface Preview {
  readonly shown: ComponentChild;
  readonly run: (...values: string[]) => Promise<unknown>;
}

export type MarkedAction<T> =
  Action<T> | (Omit<Action<T>, "run"> & { readonly preview: (item: T) => Promise<Preview> });

export function Buttons<T extends Item>({ actions, item }: { actions: Record<string, Action<T>>; item: T }) {
  return Object.entries(actions).map(([verb, { effect, asks, fields = {}, fits, run }]) => {
    if (!mayWrite(item.ID) || !fits(item)) return null;
    if (!asks) return <Button text={verb} run={() => report(run(item), effect)} />;
    const asked = { title: `${verb} ${item.ID}`, text: effect, fields };
    return (
      <Button text={`${verb}…`} run={() => question.set({ ...asked, run: (...values) => run(item, ...values) })} />
    );
  });
}

/** `mark` is the check box of a row. The buttons of `bar` say how many rows they change, and name them in a question. */
export function useMarks<T extends Item>(actions: Record<string, MarkedAction<T>>, noun: string) {
  const [marked, setMarked] = useState<T[]>([]);
  // Another filter shows other rows, so the marks are cleared.
  useLayoutEffect(() => setMarked([]), [JSON.stringify(route.use().query)]);
  const unmark = (item: T) => setMarked((items) => items.filter(({ ID }) => ID !== item.ID));

  function mark(item: T) {
    const isMarked = marked.some(({ ID }) => ID === item.ID);
    const toggle = () => (isMarked ? unmark(item) : setMarked((items) => [...items, item]));
    return (
      mayWrite(item.ID) && <input type="checkbox" aria-label={`Mark ${item.ID}`} checked={isMarked} onChange={toggle} />
    );
  }

  const buttons = Object.entries(actions).map(([verb, action]) => {
    const items = marked.filter(action.fits);
    const title = `${verb} ${count(items.length, noun)}`;
    return (
      items.length > 0 && <Button text={`${title}…`} run={() => askForAll(action, items, { title, noun, unmark })} />
    );
  });
  const bar = marked.length > 0 && (
    <div class="marked row">
      {buttons}
      <Button text="Mark this page" look="quiet" run={markPage} />
      <Button text="Unmark" look="quiet" run={() => setMarked([])} />
    </div>
  );
  return { mark, bar };
}

/** A row that refuses stays marked and stops no other. The question then shows what the action would do to it now. */
async function askForAll<T extends Item>(
  action: MarkedAction<T>,
  items: T[],
  { title, noun, unmark }: { title: string; noun: string; unmark: (item: T) => void },
) {
  async function previewsOf(left: Iterable<T>) {
    const previews = new Map<T, Preview>();
    for (const item of left)
      if ("preview" in action) previews.set(item, await action.preview(item));
      else previews.set(item, { shown: null, run: (...values) => action.run(item, ...values) });
    return previews;
  }
  const previews = cell(await previewsOf(items));

  async function run(...values: string[]) {
    const refused = new Map<T, string>();
    for (const [item, preview] of previews.get())
      await preview.run(...values).then(
        () => unmark(item),
        (error: Error) => refused.set(item, `${item.ID}: ${error.message}`),
      );
    if (refused.size === 0) return;
    previews.set(await previewsOf(refused.keys()));
    throw new Error([`${count(refused.size, noun)} did not change.`, ...refused.values()].join("\n"));
  }

  function Shown() {
    const shown = Array.from(previews.use().values(), (preview) => preview.shown);
    // A marked row may have left the list since, so the question names each one.
    return "preview" in action ? shown : <p>{items.map(({ ID }) => ID).join(", ")}</p>;
  }
  question.set({ title, text: [action.effect, <Shown />], fields: action.fields ?? {}, run });
}

function markPage(): void {
  for (const box of document.querySelectorAll<HTMLElement>("tbody:has(:checked) input:not(:checked)")) box.click();
}
