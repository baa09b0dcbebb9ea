/** Runs one select on the cluster, and shows it as code and as a request. */
import { useEffect, useState } from "preact/hooks";
import { caseOps } from "../../protocol/case-ops.js";
import type { ResultOut } from "../../protocol/responses.js";
import { readJson } from "../data/json.js";
import { route, setQuery } from "../data/route.js";
import { post } from "../data/session.js";
import { Command, SelectCode, type Case } from "../parts/code.js";
import { Button, Head, Section, Switch } from "../parts/page.js";

const example = 'recv greetings\nsend offers {"order": 1042}\nafter 5s';
const choices = { random: "any", order: "the first" };
const waitMs = 30_000;

function readCase(line: string): Case {
  const [, op, rest = "", name = "", value] = /^(\S+)\s*(("(?:[^"\\]|\\.)*"|\S*)\s*(.*))$/.exec(line.trim()) ?? [];
  const Chan = name.startsWith('"') ? readJson<string>(name) : name;
  if (op === "recv" && Chan && !value) return { Op: caseOps.recv, Chan };
  if (op === "send" && Chan) return { Op: caseOps.send, Chan, Data: readJson(value || "null") };
  if (op === "after" && rest) return { Op: caseOps.time, After: rest };
  if (op === "at" && Date.parse(rest)) return { Op: caseOps.time, At: Date.parse(rest) };
  if (op === "default" && !rest) return { Op: caseOps.default };
  throw new Error(`${line} is no case. Write recv CHANNEL, send CHANNEL JSON, after 10s, at TIME, or default.`);
}

function readCases(text: string): { Cases: Case[]; problem?: string } {
  try {
    return { Cases: text.match(/\S.*/g)?.map(readCase) ?? [] };
  } catch (error) {
    return { Cases: [], problem: (error as Error).message };
  }
}

export function Playground() {
  const { cases = example, choice: Choice = "random" } = route.use().query;
  const { Cases, problem } = readCases(cases);
  const [{ text, won, running }, setRun] = useState<{ text?: string; won?: number; running?: AbortController }>({});
  // A select that is no longer shown must not take a value.
  useEffect(() => () => running?.abort(), [running]);
  function edit(changes: Record<string, string>) {
    setQuery(changes);
    setRun({});
  }
  function run() {
    const running = new AbortController();
    setRun({ text: "Waits for a case.", running });
    post<ResultOut>("/select", { Cases, Choice }, waitMs, running).then(
      (result) => setRun({ text: JSON.stringify(result, null, 2), won: result.Case }),
      (error: Error) => running.signal.aborted || setRun({ text: error.message }),
    );
  }
  return (
    <>
      <Head
        title="Playground"
        text="One case a line. Exactly one of them fires, on the real channels of this cluster."
      />
      <div class="columns even">
        <div class="stack">
          <label>
            Select{" "}
            <textarea
              rows={6}
              spellcheck={false}
              value={cases}
              onInput={(event) => edit({ cases: event.currentTarget.value })}
            />
          </label>
          <div class="row">
            {running ? (
              <Button text="Stop" run={() => setRun({})} />
            ) : (
              <Button text="Run" look="main" run={() => problem ?? run()} />
            )}
            If several are ready: <Switch options={choices} value={Choice} set={(choice) => edit({ choice })} />
          </div>
          <Section title="The same as code">
            {problem ? <pre role="alert">{problem}</pre> : <SelectCode cases={Cases} won={won} />}
          </Section>
        </div>
        <div class="stack">
          <Command title="Request" method="POST" path={`/select?wait=${waitMs / 1000}`} body={{ Cases, Choice }} />
          <Section title="Response">
            <pre aria-live="polite">{text ?? "Run the select to see which case fires."}</pre>
          </Section>
        </div>
      </div>
    </>
  );
}
