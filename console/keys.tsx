/** Keyboard shortcuts. */
import { question } from "./parts/dialog.tsx";

export const menu = [
  { view: "runs", title: "Runs", key: "r" },
  { view: "overview", title: "Overview", key: "o" },
  { view: "workers", title: "Workers", key: "q" },
  { view: "limits", title: "Limits", key: "l" },
  { view: "schedules", title: "Schedules", key: "d" },
  { view: "states", title: "States", key: "p" },
  { view: "channels", title: "Channels", key: "c" },
  { view: "graph", title: "Who waits", key: "w" },
  { view: "timers", title: "Timers", key: "t" },
  { view: "playground", title: "Playground", key: "s" },
] as const;

const find = (selector: string) => document.querySelector<HTMLElement>(selector);
const keys = new Map<string, { text: string; run: () => unknown }>([
  ["/", { text: "Find a run, state or channel", run: () => find("#find")?.focus() }],
  ["f", { text: "Filter the list", run: () => find("#filter")?.focus() }],
  ["j", { text: "Next row; Enter opens it", run: () => move(1) }],
  ["k", { text: "Previous row", run: () => move(-1) }],
  [
    "x",
    {
      text: "Mark the row, or unfold its child",
      run: () => find(":is(tr, li):focus-within :is(input, .fold)")?.click(),
    },
  ],
  ["?", { text: "Show the keys", run: showKeys }],
]);
for (const { view, title, key } of menu) keys.set(`g ${key}`, { text: title, run: () => location.assign(`#/${view}`) });

function move(by: number): void {
  const links = [...document.querySelectorAll<HTMLElement>("td:first-child a, li .choose")];
  links[links.findIndex((link) => link.matches(":is(tr, li):focus-within *")) + by]?.focus();
}

export function showKeys(): void {
  question.set({
    title: "Keys",
    text: <dl>{[...keys].map(([key, { text }]) => [<dt>{key}</dt>, <dd>{text}</dd>])}</dl>,
  });
}

let previous = "";

export function onKey(event: KeyboardEvent): void {
  const { key, ctrlKey, metaKey, altKey } = event;
  const field = find("textarea:focus, select:focus, input:focus:not([type=checkbox])");
  // A held key must not press one button after the other.
  if (key === "Enter" && event.repeat && !(field instanceof HTMLTextAreaElement)) event.preventDefault();
  if (key === "Enter" && (ctrlKey || metaKey) && !event.repeat)
    field?.closest(".columns")?.querySelector<HTMLElement>(".main")?.click();
  if (ctrlKey || metaKey || altKey || find("dialog[open]")) return;
  if (key === "Escape") field?.blur();
  if (field) return;
  const shortcut = keys.get(`${previous} ${key}`) ?? keys.get(key);
  previous = key;
  if (shortcut) event.preventDefault();
  shortcut?.run();
}
