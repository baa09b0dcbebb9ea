/** Selects as Go code, JSON as a tree, and requests as commands. */
import type { ComponentChild } from "preact";
import { useState } from "preact/hooks";
import { caseOps } from "../../protocol/http/case-ops.ts";
import type { CaseOut } from "../../protocol/http/responses.ts";
import { isBytes, isReference } from "../../protocol/large-values.ts";
import { excerpt, membersOf } from "../data/json.ts";
import { token } from "../data/session.ts";
import { showError, toast } from "./dialog.tsx";
import { LargeValue } from "./large-value.tsx";
import { Channel } from "./names.tsx";
import { Button, Section } from "./page.tsx";
import { moment, number } from "./time.tsx";

export type Case = CaseOut & { readonly After?: string };

export function caseCode({ Op, Chan, Data, At = 0, After, Needs }: Case): ComponentChild {
  if (Needs) return `take(${Needs.map(({ Limit }) => Limit).join(", ")})`;
  if (Op === caseOps.recv) return ["<-", <Channel name={Chan} />];
  if (Op === caseOps.send) return [<Channel name={Chan} />, ` <- ${excerpt(Data, 40)}`];
  return Op === caseOps.time && (After ? `<-after(${After})` : `<-at(${moment(At)})`);
}

type SelectProps = { id?: string; cases: readonly Case[]; won: number | undefined; notes?: ComponentChild[] };

export function SelectCode({ id, cases, won, notes }: SelectProps) {
  const line = (keyword: string, code: ComponentChild, note?: ComponentChild, look = "") => (
    <div class={`row spread ${look}`}>
      <code>
        <span class="soft">{keyword}</span>
        {code}
      </code>
      <small>{note}</small>
    </div>
  );
  const look = (n: number) => {
    if (won === undefined) return "";
    return n === won ? "won" : "lost";
  };
  const lines = cases.map((one, n) =>
    line(one.Op === caseOps.default ? "default" : "case ", [caseCode(one), ":"], notes?.[n], look(n)),
  );
  return <div class="select">{[line("select", " {", id), lines, line("", "}")]}</div>;
}

const membersAtOnce = 50;
const textLengthMax = 10_000;

export function Tree({ value }: { value: unknown }) {
  const [shown, setShown] = useState(membersAtOnce);
  if (isReference(value) || isBytes(value)) return <LargeValue key={value.$slct} value={value} />;
  const members = membersOf(value);
  if (members.length === 0) return excerpt(value, textLengthMax);
  const more = <Button text={`${number(members.length - shown)} more`} look="quiet" run={() => setShown(2 * shown)} />;
  const branches = members.slice(0, shown).map(([name, one]) => <Branch key={name} name={name} value={one} />);
  return [branches, members.length > shown && more];
}

/** An object or a list in a tree. Its fields are drawn only while it is unfolded. */
function Branch({ name, value }: { name: string; value: unknown }) {
  const [isOpen, setOpen] = useState(false);
  const label = <span class="soft">{name} </span>;
  if (membersOf(value).length === 0) return <div>{[label, <Tree value={value} />]}</div>;
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>{[label, isOpen || excerpt(value)]}</summary>
      {isOpen && <Tree value={value} />}
    </details>
  );
}

/** A section for each value that is there. */
export const Values = ({ of }: { of: Record<string, unknown> }) =>
  Object.entries(of)
    .filter(([, value]) => value !== undefined)
    .map(([title, value]) => (
      <Section key={title} title={title}>
        <div class="tree">
          <Tree value={value} />
        </div>
      </Section>
    ));

export function Command({ title, method, path, body }: { title: string; method: string; path: string; body?: object }) {
  const json = body ? ` \\\n  --json '${JSON.stringify(body).replaceAll("'", "'\\''")}'` : "";
  const header = token && ' -H "Authorization: Bearer $SLCT_TOKEN"';
  const text = `curl -X ${method} '${location.origin}${path}'${header}${json}`;
  const write = () => navigator.clipboard.writeText(text).then(() => toast.set("Copied."), showError);
  const copy = <Button text="Copy" look="quiet" run={write} />;
  return (
    <Section title={title} more={isSecureContext && copy}>
      <pre>{text}</pre>
    </Section>
  );
}
