/** What views are made of: title, sections, buttons, and the look of a read without data. */
import type { ComponentChildren as Children } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { refresh, type Live } from "../data/live.ts";

/** A new view puts the focus on its title. */
export function Head({ title, text, children }: { title: Children; text?: Children; children?: Children }) {
  const heading = useRef<HTMLHeadingElement>(null);
  useLayoutEffect(() => heading.current?.focus(), []);
  return (
    <header class="row">
      <div class="grow">
        <h1 ref={heading} tabIndex={-1}>
          {title}
        </h1>
        <p class="soft">{text}</p>
      </div>
      {children}
    </header>
  );
}

export const Section = ({ title, more, children }: { title: string; more?: Children; children: Children }) => (
  <section aria-label={title}>
    <div class="row spread">
      <h2>{title}</h2>
      <small>{more}</small>
    </div>
    <div class="box">{children}</div>
  </section>
);

/** Names and values. Leaves out those without a value. */
export const Facts = ({ of }: { of: Record<string, Children> }) => (
  <dl>{Object.entries(of).map(([name, fact]) => (fact || fact === 0) && [<dt>{name}</dt>, <dd>{fact}</dd>])}</dl>
);

interface ButtonProps {
  readonly text: string;
  /** If it returns a promise, the button is busy until that settles. */
  readonly run: () => unknown;
  readonly look?: "main" | "quiet" | "news";
  readonly pressed?: boolean;
  readonly isBusy?: boolean;
}

/** A button ignores the second click of a double click, which may hit a button that the first has just brought up. */
export function Button({ text, run, look, pressed, isBusy = false }: ButtonProps) {
  const [isRunning, setRunning] = useState(false);
  function clicked({ detail }: MouseEvent) {
    if (detail > 1 || isBusy || isRunning) return;
    const result = run();
    if (!(result instanceof Promise)) return;
    setRunning(true);
    void result.finally(() => setRunning(false));
  }
  return (
    <button type="button" class={look} aria-pressed={pressed} aria-disabled={isBusy || isRunning} onClick={clicked}>
      {text}
    </button>
  );
}

export const Link = ({ text, to, look }: { text: string; to: string; look?: string }) => (
  <a class={look} href={to}>
    {text}
  </a>
);

/** `options` has the label of each value. */
export const Switch = (props: { options: Record<string, string>; value: string; set: (value: string) => void }) => (
  <span class="switch">
    {Object.entries(props.options).map(([value, text]) => (
      <Button text={text} look="quiet" pressed={value === props.value} run={() => props.set(value)} />
    ))}
  </span>
);

/** A grey line until the data is there, or the error. The banner reports a lost connection. */
export function Progress({ of: { data, error } }: { of: Live<unknown> }) {
  if (!error || (data && !error.status)) return data ? null : <div class="loading" aria-busy />;
  return (
    <p class="nothing" role="alert">
      Reading failed: {error.message} ({error.code}). Nothing was changed.
      <Button text="Try again" run={refresh} />
    </p>
  );
}
