/** The buttons of actions, for one item or for marked rows. A token gets no button for which it has no right. */
import type { ComponentChild } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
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
  /** What the action would do to a marked row. The question shows it. */
  readonly preview?: (item: T) => Promise<ComponentChild>;
  readonly fits: (item: T) => boolean;
  readonly run: (item: T, ...values: string[]) => Promise<unknown>;
}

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
export function useMarks<T extends Item>(actions: Record<string, Action<T>>, noun: string) {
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

  const buttons = Object.entries(actions).map(([verb, { effect, fields = {}, preview, fits, run }]) => {
    let left = marked.filter(fits);
    const title = `${verb} ${count(left.length, noun)}`;
    /** A row that refuses stays marked and stops no other. */
    async function runAll(...values: string[]) {
      const refused = new Map<T, string>();
      for (const item of left)
        await run(item, ...values).then(
          () => unmark(item),
          (error: Error) => refused.set(item, `${item.ID}: ${error.message}`),
        );
      left = [...refused.keys()];
      if (left.length > 0)
        throw new Error([`${count(left.length, noun)} did not change.`, ...refused.values()].join("\n"));
    }
    async function ask() {
      const text: ComponentChild[] = [effect];
      // A marked row may have left the list since, because its status has changed.
      if (!preview) text.push(<p>{left.map(({ ID }) => ID).join(", ")}</p>);
      else for (const item of left) text.push(await preview(item));
      question.set({ title, text, fields, run: runAll });
    }
    return left.length > 0 && <Button text={`${title}…`} run={ask} />;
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

function markPage(): void {
  for (const box of document.querySelectorAll<HTMLElement>("tbody:has(:checked) input:not(:checked)")) box.click();
}
