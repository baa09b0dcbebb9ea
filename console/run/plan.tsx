/** The question before a repair. It shows the dry run, and makes the repair only if that is still true. */
import { effectSentences, incompleteSentence, keysText, owedSentences } from "../../runs/views/repair-text.js";
import { setAsideSentence, unlistedSentence } from "../../runs/views/repair-text.js";
import { hasUnlisted } from "../../runs/views/totals.js";
import { isSlctError } from "../../sdk/values/errors.js";
import type { AgainOut, RetryOut, SetAsideOut, TotalOut } from "../../protocol/runs.js";
import { cell } from "../data/cell.js";
import { question } from "../parts/dialog.js";
import { Table, type Columns } from "../parts/table.js";
import { nameOf } from "./words.js";

interface Planned {
  readonly title: string;
  readonly text?: string;
  readonly fields: Record<string, string | false>;
  /** Makes the body of the requests from the values of the fields. */
  readonly read: (...values: string[]) => object;
  readonly preview: (body: object) => Promise<RetryOut>;
  readonly apply: (body: object) => Promise<unknown>;
}

/** The result of a dry run. If it has both a refusal and a plan, the plan is that of the forced repair. */
interface Outlook {
  readonly refusal?: string;
  readonly plan?: RetryOut;
}

export const planChanged = "The dry run is now different. Read it, and confirm again.";

const mayForce = (refusal = "") => refusal.includes('"force"');

export async function askWithPlan({ title, text, fields, read, preview, apply }: Planned): Promise<void> {
  let isAccepted = false;
  let toggles = 0;

  /** The first dry run is never forced, so that the dialog always names the risk that the user accepts. */
  async function look(values: string[]): Promise<Outlook> {
    const plain = await dryRun(values, undefined);
    if (!isAccepted || !mayForce(plain.refusal)) return plain;
    return { ...plain, ...(await dryRun(values, true)) };
  }

  async function dryRun(values: string[], Force: true | undefined): Promise<Outlook> {
    try {
      return { plan: await preview({ ...read(...values), Force }) };
    } catch (error) {
      return { refusal: (error as Error).message };
    }
  }

  const shown = cell(await look(Object.values(fields).map(String)));

  async function toggled(...values: string[]) {
    toggles += 1;
    const own = toggles;
    const outlook = await look(values);
    if (own === toggles) shown.set(outlook);
  }

  async function run(...values: string[]) {
    const { refusal, plan } = shown.get();
    try {
      if (plan) return await apply({ ...read(...values), Force: refusal ? true : undefined, IfPlan: plan.Plan });
    } catch (error) {
      if (!isSlctError(error, "plan_changed", "bad_request", "not_failed")) throw error;
      shown.set(await look(values));
      if (shown.get().plan && error.code !== "plan_changed") throw error;
    }
    if (!plan) shown.set(await look(values));
    throw new Error(shown.get().plan ? planChanged : "Nothing has changed. The reason is above.");
  }

  function Shown() {
    const { refusal, plan } = shown.use();
    const accept = (event: Event) => {
      isAccepted = (event.target as HTMLInputElement).checked;
    };
    return [
      text && <p>{text}</p>,
      refusal && <p role="alert">{refusal}</p>,
      mayForce(refusal) && (
        <label>
          Force it, and accept this risk <input type="checkbox" checked={isAccepted} onChange={accept} />
        </label>
      ),
      plan && <Plan {...plan} />,
    ];
  }

  question.set({ title, text: <Shown />, fields, run, toggled: (...values) => void toggled(...values) });
}

const workColumns: Columns<SetAsideOut> = { Run: ({ ID }) => ID, Work: (work) => nameOf(work) };
const againColumns: Columns<AgainOut> = { ...workColumns, Keys: ({ Keys }) => Keys };
const totalColumns: Columns<TotalOut> = {
  Count: ({ Count }) => Count,
  Workflow: ({ Type }) => Type,
  Work: ({ Kind, Name }) => Name ?? Kind,
  Keys: keysText,
};

export function Plan(plan: RetryOut) {
  const { Again, SetAside = [], Totals, Warnings = [], Complete, Resumed } = plan;
  if (Resumed === false) return <p>It is not paused.</p>;
  const hasNewKeys = Totals.some(({ Keys }) => Keys === "new");
  return (
    <div class="plan">
      {[...owedSentences(plan), ...Warnings].map((sentence) => (
        <p>{sentence}</p>
      ))}
      {hasUnlisted(plan) && [<p>{unlistedSentence}</p>, <Table columns={totalColumns} items={Totals} />]}
      {Resumed && SetAside.length === 0 && <p>The run continues where it was paused. No finished step runs again.</p>}
      {(!Resumed || Again.length > 0) && [
        <h2>Runs again</h2>,
        <Table
          columns={againColumns}
          items={Again}
          empty="No step or child. Only the code of the workflow runs again."
        />,
      ]}
      {SetAside.length > 0 && [
        <h2>Is set aside</h2>,
        <p>{setAsideSentence}</p>,
        <Table columns={workColumns} items={SetAside} />,
      ]}
      {effectSentences(plan).map((sentence) => (
        <p>{sentence}</p>
      ))}
      {!Complete && !hasUnlisted(plan) && <p>{incompleteSentence}</p>}
      <p hidden={Again.length === 0}>
        {hasNewKeys
          ? "With new idempotency keys, a receiver does the work a second time."
          : "With the same idempotency keys, a receiver can tell that it has done the work already."}
      </p>
    </div>
  );
}
