/** The dry run of a repair, as the outlook of a change. */
import { effectSentences, incompleteSentence, keysText, owedSentences } from "../../runs/views/repair-text.ts";
import { setAsideSentence, unlistedSentence } from "../../runs/views/repair-text.ts";
import { hasUnlisted } from "../../runs/views/totals.ts";
import { isSlctError } from "../../sdk/values/errors.ts";
import type { AgainOut, RetryOut, SetAsideOut, TotalOut } from "../../protocol/http/runs.ts";
import type { Change, Outlook } from "../data/change.ts";
import { forceLabel, inOwnWords } from "../data/wording.ts";
import { Table, type Columns } from "../parts/table.tsx";
import { nameOf } from "./words.ts";

const changed = "The dry run is now different. Read it, and confirm again.";

/** @param dryRun gets the values of the fields */
export function planned(
  dryRun: (values: readonly string[], Force?: true) => Promise<RetryOut>,
  { mayForce }: { mayForce: boolean },
): Pick<Change, "look" | "changed"> {
  let isAccepted = false;
  function accept(event: Event) {
    isAccepted = (event.target as HTMLInputElement).checked;
  }

  /** The first dry run is never forced, so that the dialog always names the risk that the user accepts. */
  async function look(values: readonly string[]): Promise<Outlook> {
    const plain = await dryRun(values).then(outlookOf, refusalOf);
    const risk = plain.refusal;
    if (!risk?.includes(forceLabel)) return plain;
    if (!mayForce) return { ...plain, refusal: `${risk} Only the page of the run offers that.` };
    const forced = isAccepted ? await dryRun(values, true).then(outlookOf, refusalOf) : plain;
    const shown = [
      forced !== plain && <p role="alert">{risk}</p>,
      <label>
        Force it, and accept this risk <input type="checkbox" defaultChecked={isAccepted} onChange={accept} />
      </label>,
      forced.shown,
    ];
    return { ...forced, shown, facts: risk + forced.facts, conditions: { ...forced.conditions, Force: true } };
  }
  return { look, changed };
}

function outlookOf(plan: RetryOut): Outlook {
  if (plan.Resumed === false) return { facts: "", refusal: `${plan.ID} is not paused.`, isNeedless: true };
  return { shown: <Plan {...plan} />, facts: plan.Plan, conditions: { IfPlan: plan.Plan } };
}

/** The retry of a parent may have retried this run already. */
function refusalOf(error: unknown): Outlook {
  if (!isSlctError(error) || (error.status ?? 500) >= 500) throw error;
  // A mistake in the ID of a fork says nothing about the run, so the last dry run stays on the screen.
  if (error.code === "exists" || error.code === "bad_id") throw error;
  return { facts: "", refusal: inOwnWords(error.message), isNeedless: error.code === "not_failed" };
}

const workColumns: Columns<SetAsideOut> = { Run: ({ ID }) => ID, Work: (work) => nameOf(work) };
const againColumns: Columns<AgainOut> = { ...workColumns, Keys: ({ Keys }) => Keys };
const totalColumns: Columns<TotalOut> = {
  Count: ({ Count }) => Count,
  Workflow: ({ Type }) => Type,
  Work: ({ Kind, Name }) => Name ?? Kind,
  Keys: keysText,
};

function Plan(plan: RetryOut) {
  const { Again, SetAside = [], Totals, Warnings = [], Complete, Resumed } = plan;
  const hasNewKeys = Totals.some(({ Keys }) => Keys === "new");
  return (
    <div class="plan">
      {[...owedSentences(plan), ...Warnings.map(inOwnWords)].map((sentence) => (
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
