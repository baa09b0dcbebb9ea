/** Tables. A list has any length: it reads page by page, and draws and refreshes only the pages in sight. */
import type { ComponentChild } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { pace, readList, refresh, useLive, type Source } from "../data/live.ts";
import { route, setQuery } from "../data/route.ts";
import { Button, Progress } from "./page.tsx";
import { usePosition } from "./position.ts";

/** The cell under each heading. */
export type Columns<T> = Record<string, (item: T) => ComponentChild>;
type ListProps<T> = {
  columns: Columns<T>;
  source: Source;
  keyOf: (item: T) => string;
  empty: ComponentChild;
  look?: string;
};

const headings = (columns: object) => (
  <thead>
    <tr>
      {Object.keys(columns).map((name) => (
        <th>{name}</th>
      ))}
    </tr>
  </thead>
);
const cells = <T,>(columns: Columns<T>, item: T) =>
  Object.entries(columns).map(([name, show]) => <td data-label={name}>{show(item)}</td>);

export function Table<T>(props: { columns: Columns<T>; items: readonly T[] | undefined; empty?: string }) {
  const rows = props.items?.map((item) => <tr>{cells(props.columns, item)}</tr>);
  if (!rows?.length) return rows && <p class="nothing">{props.empty}</p>;
  return (
    <table>
      {headings(props.columns)}
      <tbody>{rows}</tbody>
    </table>
  );
}

export const List = <T,>(props: ListProps<T>) => (
  <table ref={usePosition()} class={`list ${props.look ?? ""}`}>
    {headings(props.columns)}
    <Page key={JSON.stringify(props.source)} {...props} />
  </table>
);

function useSight(atFirst: boolean) {
  const ref = useRef<HTMLTableSectionElement>(null);
  const [isSeen, setSeen] = useState(atFirst);
  useEffect(() => {
    const observer = new IntersectionObserver((all) => setSeen(!!all.at(-1)?.isIntersecting), { rootMargin: "600px" });
    if (ref.current) observer.observe(ref.current);
    return () => observer.disconnect();
  }, []);
  return [ref, isSeen] as const;
}

function Page<T>(props: ListProps<T>) {
  const { columns, source, keyOf, empty } = props;
  const [body, isSeen] = useSight(true);
  const live = useLive((get) => readList<T>(get, source), isSeen ? pace.steady : pace.off, source);
  const { items = [], rest = [] } = live.data ?? {};
  // Under the pointer or the focus, rows change their content and keep their places, until the user acts.
  const shown = useRef(items);
  const round = useRef(live.round);
  const fresh = new Map(items.map((item) => [keyOf(item), item]));
  const isHeld =
    shown.current.length > 0 && round.current === live.round && body.current?.matches(":hover, :focus-within");
  round.current = live.round;
  shown.current = isHeld ? shown.current.map((item) => fresh.get(keyOf(item)) ?? item) : items;
  const news = items.length - shown.current.filter((item) => fresh.has(keyOf(item))).length;
  const row = (item: T) => (
    <tr key={keyOf(item)} class={fresh.has(keyOf(item)) ? "" : "gone"}>
      {cells(columns, item)}
    </tr>
  );
  const note = noteIn(columns);
  const isEmpty = shown.current.length + rest.length === 0;
  return (
    <>
      <tbody ref={body}>
        {isSeen ? shown.current.map(row) : <tr style={{ height: `${body.current?.offsetHeight}px` }} />}
        {!live.data || live.error ? note(<Progress of={live} />) : isEmpty && note(<p class="nothing">{empty}</p>)}
        {isSeen && news > 0 && note(<Button text={`Show ${news} new`} look="news" run={refresh} />)}
      </tbody>
      {rest.length > 0 && <Next {...props} source={{ ...source, from: rest }} isSparse={items.length < sparseBelow} />}
    </>
  );
}

const noteIn = (columns: object) => (content: ComponentChild) => (
  <tr class="note">
    <td colSpan={Object.keys(columns).length}>{content}</td>
  </tr>
);

/** After a page with so few matches the user must ask for more. Otherwise one filter could read all records. */
const sparseBelow = 20;

function Next<T>(props: ListProps<T> & { isSparse: boolean }) {
  const [end, isSeen] = useSight(false);
  const [isOpen, setOpen] = useState(false);
  useEffect(() => setOpen(isOpen || (isSeen && !props.isSparse)), [isSeen]);
  if (isOpen) return <Page {...props} empty="That is all." />;
  return (
    <tbody ref={end}>
      {noteIn(props.columns)(<Button text="Look further" look="quiet" run={() => setOpen(true)} />)}
    </tbody>
  );
}

const typingMs = 250;

/** A search box that sets one parameter in the address of the view. */
export function Filter({ hint, name = "q", label = "Filter" }: { hint: string; name?: string; label?: string }) {
  const q = route.use().query[name] ?? "";
  const [text, setText] = useState(q);
  useLayoutEffect(() => setText(q), [q]);
  useLayoutEffect(() => {
    const timer = setTimeout(() => text === q || setQuery({ [name]: text }), typingMs);
    return () => clearTimeout(timer);
  }, [text]);
  const change = (event: { currentTarget: HTMLInputElement }) => setText(event.currentTarget.value);
  return (
    <input
      id={name === "q" ? "filter" : name}
      class="grow"
      aria-label={label}
      placeholder={hint}
      value={text}
      onInput={change}
    />
  );
}

export const noMatch = [
  "Nothing matches.",
  <Button text="Clear the filter" run={() => location.replace(`#/${route.get().view}?status=`)} />,
];
