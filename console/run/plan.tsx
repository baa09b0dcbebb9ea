/** The question before a repair. It shows the dry run, and makes the repair only if that is still true. */
import { effectSentences, owedSentences } from "../../runs/views/repair-text.js";
import type { AgainOut, RetryOut } from "../../protocol/runs.js";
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
    const seen = shown.get();
    const outlook = await look(values);
    shown.set(outlook);
    if (!outlook.plan) throw new Error("Nothing has changed. The reason is above.");
    if (essenceOf(outlook) !== essenceOf(seen))
      throw new Error("The dry run is now different. Read it, and confirm again.");
    await apply({ ...read(...values), Force: outlook.refusal === undefined ? undefined : true });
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

/** The ID that the user gives to a fork changes nothing of what it does. */
function essenceOf({ refusal, plan }: Outlook): string {
  return JSON.stringify([refusal, plan], (_, value: unknown) => (value === plan?.ID ? "" : value));
}

const againColumns: Columns<AgainOut> = {
  Run: ({ ID }) => ID,
  Work: (again) => nameOf(again),
  Keys: ({ Keys }) => Keys,
};

export function Plan(plan: RetryOut) {
  const { Again, MaybeAgain, Warnings = [], Complete } = plan;
  if (plan.Resumed !== undefined)
    return (
      <p>
        {plan.Resumed ? "The run continues where it was paused. No finished step runs again." : "It is not paused."}
      </p>
    );
  const hasNewKeys = [...Again, ...MaybeAgain].some(({ Keys }) => Keys === "new");
  return (
    <div class="plan">
      {[...owedSentences(plan), ...Warnings].map((sentence) => (
        <p>{sentence}</p>
      ))}
      <h2>Runs again</h2>
      <Table columns={againColumns} items={Again} empty="No step or child. Only the code of the workflow runs again." />
      {MaybeAgain.length > 0 && [
        <h2>Runs again if the code did it because of the failure</h2>,
        <Table columns={againColumns} items={MaybeAgain} />,
      ]}
      {effectSentences(plan).map((sentence) => (
        <p>{sentence}</p>
      ))}
      {!Complete && <p>There is more than these lists show.</p>}
      <p hidden={Again.length + MaybeAgain.length === 0}>
        {hasNewKeys
          ? "With new idempotency keys, a receiver does the work a second time."
          : "With the same idempotency keys, a receiver can tell that it has done the work already."}
      </p>
    </div>
  );
}
