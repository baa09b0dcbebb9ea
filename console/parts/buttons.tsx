/** The buttons of actions, for one item or for marked rows. A token gets no button for which it has no right. */
import { useLayoutEffect, useState } from "preact/hooks";
import type { Change, Outcome } from "../data/change.ts";
import { route } from "../data/route.ts";
import { mayWrite } from "../data/session.ts";
import { askToChange, askToChangeAll, changeAtOnce, type Question } from "./change.tsx";
import { Button } from "./page.tsx";
import { count } from "./time.tsx";

type Item = { readonly ID: string };

/** A change that fits one item as well as several marked rows. */
export interface Action<T> extends Pick<Question, "fields"> {
  readonly effect: string;
  /** The action needs a confirmation, even for one item. */
  readonly asks?: true;
  readonly fits: (item: T) => boolean;
  readonly changeOf: (item: T) => Change<{ readonly outcome: Outcome; readonly isChanged: boolean }>;
}

function questionOf<T extends Item>(verb: string, { effect, fields = {}, changeOf }: Action<T>, item: T) {
  const change = changeOf(item);
  const send: Change["send"] = async (sending) => (await change.send(sending)).outcome;
  return { ...change, send, title: `${verb} ${item.ID}`, text: effect, fields };
}

export function askFor<T extends Item>(verb: string, action: Action<T>, item: T): void {
  askToChange(questionOf(verb, action, item));
}

export function Buttons<T extends Item>({ actions, item }: { actions: Record<string, Action<T>>; item: T }) {
  return Object.entries(actions).map(([verb, action]) => {
    if (!mayWrite(item.ID) || !action.fits(item)) return null;
    if (action.asks) return <Button text={`${verb}…`} run={() => askFor(verb, action, item)} />;
    return <Button text={verb} run={() => changeAtOnce(questionOf(verb, action, item))} />;
  });
}

/** `mark` is the check box of a row. The buttons of `bar` say how many rows they change, and name them in a question. */
export function useMarks<T extends Item>(actions: Record<string, Action<T>>, noun: string) {
  const [marked, setMarked] = useState<T[]>([]);
  // Another filter shows other rows, so the marks are cleared.
  useLayoutEffect(() => setMarked([]), [JSON.stringify(route.use().query)]);
  const unmark = (id: string) => setMarked((items) => items.filter(({ ID }) => ID !== id));

  function mark(item: T) {
    const isMarked = marked.some(({ ID }) => ID === item.ID);
    const toggle = () => (isMarked ? unmark(item.ID) : setMarked((items) => [...items, item]));
    return (
      mayWrite(item.ID) && <input type="checkbox" aria-label={`Mark ${item.ID}`} checked={isMarked} onChange={toggle} />
    );
  }

  const buttons = Object.entries(actions).map(([verb, action]) => {
    const items = marked.filter(action.fits);
    const title = `${verb} ${count(items.length, noun)}`;
    const asked = { title, text: action.effect, fields: action.fields ?? {} };
    const ask = () => askToChangeAll(asked, { noun, changes: changesOf(action, items), done: unmark });
    return items.length > 0 && <Button text={`${title}…`} run={ask} />;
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

function changesOf<T extends Item>(action: Action<T>, items: readonly T[]): Map<string, Change<boolean>> {
  const entries = items.map((item): [string, Change<boolean>] => {
    const change = action.changeOf(item);
    return [item.ID, { ...change, send: async (sending) => (await change.send(sending)).isChanged }];
  });
  return new Map(entries);
}

function markPage(): void {
  for (const box of document.querySelectorAll<HTMLElement>("tbody:has(:checked) input:not(:checked)")) box.click();
}
