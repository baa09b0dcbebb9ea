/** Runs one select on the cluster, and shows it as code and as a request. */
import { useEffect, useRef, useState } from "preact/hooks";
import { caseOps } from "../../protocol/http/case-ops.ts";
import type { Json, ResultOut } from "../../protocol/http/responses.ts";
import { ignoring } from "../../sdk/values/errors.ts";
import { Attempt, type Sending } from "../data/change.ts";
import { readJson, valueOf } from "../data/json.ts";
import { route, setQuery } from "../data/route.ts";
import { Command, SelectCode, type Case } from "../parts/code.tsx";
import { question } from "../parts/dialog.tsx";
import { Button, Head, Section, Switch } from "../parts/page.tsx";

const example = 'recv greetings\nsend offers {"order": 1042}\nafter 5s';
const choices = { random: "any", order: "the first" };
const waitMs = 30_000;
const stopMs = 1;

function readCase(line: string): Case {
  const [, op, rest = "", name = "", value] = /^(\S+)\s*(("(?:[^"\\]|\\.)*"|\S*)\s*(.*))$/.exec(line.trim()) ?? [];
  const Chan = name.startsWith('"') ? readJson<string>(name) : name;
  if (op === "recv" && Chan && !value) return { Op: caseOps.recv, Chan };
  if (op === "send" && Chan) return { Op: caseOps.send, Chan, Data: (valueOf(value ?? "") ?? null) as Json };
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

/** One press of Run. The select stays the same until its outcome is known. */
function selectOf(body: object) {
  let sending: Sending | undefined;
  let stopping: Promise<ResultOut | undefined> | undefined;
  const ask = (ms: number) => sending?.request<ResultOut>("POST", "/select", body, ms).catch(ignoring("not_ready"));
  async function send(given: Sending) {
    sending = given;
    return (await ask(stopping ? stopMs : waitMs)) ?? stopping;
  }
  // A repetition joins the first request, and both end together. Breaking the connection instead could lose a value.
  function stop() {
    stopping ??= ask(stopMs)?.catch(() => undefined);
  }
  return { attempt: new Attempt({ send }), stop, isStopped: () => stopping !== undefined };
}

function useSelect() {
  const [shown, show] = useState<{ text?: string; won?: number; isRunning?: true }>({});
  const open = useRef<ReturnType<typeof selectOf>>(undefined);
  const isLeft = useRef(false);
  // A select that is no longer shown must not take a value.
  useEffect(
    () => () => {
      isLeft.current = true;
      open.current?.stop();
    },
    [],
  );
  async function run(body: object) {
    const select = (open.current ??= selectOf(body));
    show({ text: "Waits for a case.", isRunning: true });
    const ending = await select.attempt.make([]);
    if (ending.is !== "unknown") open.current = undefined;
    if (ending.is !== "done") return show({ text: ending.problem });
    const nothing = select.isStopped() ? "Stopped" : `No case was ready within ${waitMs / 1000} s`;
    if (ending.result === undefined) return show({ text: `${nothing}. Nothing was sent or received.` });
    const text = JSON.stringify(ending.result, null, 2);
    if (isLeft.current) question.set({ title: "The select of the playground has fired", text: <pre>{text}</pre> });
    show({ text, won: ending.result.Case });
  }
  return { ...shown, run, open: open.current, clear: () => show({}) };
}

export function Playground() {
  const { cases = example, choice: Choice = "random" } = route.use().query;
  const { Cases, problem } = readCases(cases);
  const { text, won, isRunning = false, run, open, clear } = useSelect();
  function edit(changes: Record<string, string>) {
    if (open) return;
    setQuery(changes);
    clear();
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
              readOnly={open !== undefined}
              value={cases}
              onInput={(event) => edit({ cases: event.currentTarget.value })}
            />
          </label>
          <div class="row">
            <Button text="Run" look="main" isBusy={isRunning} run={() => problem ?? void run({ Cases, Choice })} />
            {isRunning && <Button text="Stop" run={() => open?.stop()} />}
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
