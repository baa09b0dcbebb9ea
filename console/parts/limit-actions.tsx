/** What a person can do to a limit: the changes of `slct limit set` and `slct limit reset`. */
import { splitId } from "../../protocol/frozen/names.ts";
import type { LimitOut, LimitsOut } from "../../protocol/limits.ts";
import { queryText } from "../../protocol/http/paths.ts";
import type { SetLimitBody } from "../../protocol/http/run-requests.ts";
import { limitNameOf } from "../../runs/views/limits.ts";
import type { Sending } from "../data/change.ts";
import { mayWrite, readOnce } from "../data/session.ts";
import { askToChange } from "./change.tsx";
import { Button } from "./page.tsx";

interface Target {
  /** The ID of the limit's state. */
  readonly id: string;
  readonly limit: LimitOut;
  /** Without it, the change is for all keys. */
  readonly ofKey?: string | undefined;
  readonly isHeld?: boolean;
}

const ownValue = ({ Keys }: LimitOut, key: string | undefined) => Keys.find(({ Key }) => Key === key)?.Value;
const valueOf = (limit: LimitOut, key: string | undefined) => ownValue(limit, key) ?? limit.Value;

export function LimitButtons(target: Target) {
  const { id, limit, ofKey, isHeld } = target;
  if (limit.OfSteps || !mayWrite(id)) return null;
  const isSet = ofKey === undefined ? limit.Value !== limit.Declared : ownValue(limit, ofKey) !== undefined;
  return (
    <span class="row">
      <Button text="Change…" run={() => change(target)} />
      {isSet && <Button text="Reset…" run={() => reset(target)} />}
      {isHeld && <Button text="End the hold…" run={() => endHold(target)} />}
    </span>
  );
}

function change(target: Target): void {
  const { limit, ofKey } = target;
  const example = limit.Kind === "rate" ? "a rate such as 5/s or 100/15m; 0/s stops" : "a whole number; 0 stops";
  askToChange({
    ...asked(target, "Change"),
    text: `The value counts at once, also for runs that wait. Give ${example} all starts, and none lifts the limit.`,
    fields: { Value: valueOf(limit, ofKey) },
    send: (sending) => {
      const value = sending.values[0]?.trim() ?? "";
      if (value === "") throw new Error("Give a value.");
      return setValue(target, sending, value);
    },
  });
}

function reset(target: Target): void {
  const { limit, ofKey } = target;
  askToChange({
    ...asked(target, "Reset"),
    text:
      ofKey === undefined ? `It gets the value of its code: ${limit.Declared}.` : "The key gets the value of all keys.",
    send: (sending) => setValue(target, sending, "declared"),
  });
}

function endHold(target: Target): void {
  askToChange({
    title: `End the hold of ${titleOf(target)}`,
    text: "A step has held this queue, for example after a 429. Runs pass again at once.",
    send: (sending) => patch(target, sending, { EndHold: true }).then(() => "The hold has ended."),
  });
}

function titleOf({ id, ofKey }: Target): string {
  return `the limit ${limitNameOf(id)}${ofKey === undefined ? "" : `, key ${ofKey}`}`;
}

/** The dialog asks again if somebody else has changed the value meanwhile. */
function asked(target: Target, verb: string) {
  const { id, limit, ofKey } = target;
  async function look() {
    const { Limits } = await readOnce<LimitsOut>("/limit", {
      namespace: splitId(id).namespace,
      takes: true,
      use: true,
    });
    const now = Limits.find(({ Use }) => Use?.ID === id);
    if (now === undefined) return { facts: "", refusal: "This limit no longer exists." };
    return { facts: valueOf(now, ofKey), shown: <p>It is now {valueOf(now, ofKey)}.</p> };
  }
  return { title: `${verb} ${titleOf(target)}`, look, seen: { facts: valueOf(limit, ofKey) } };
}

async function setValue(target: Target, sending: Sending, value: string): Promise<string> {
  const { limit, ofKey } = target;
  const { Limits } = await patch(target, sending, limit.Kind === "rate" ? { Rate: value } : { Concurrency: value });
  return `The value of ${titleOf(target)} is now ${valueOf(Limits[0] ?? limit, ofKey)}.`;
}

function patch({ id, limit, ofKey }: Target, { request }: Sending, values: Partial<SetLimitBody>) {
  const body = { Name: limit.Name, Key: ofKey, Keyed: limit.OfTakes ? undefined : limit.Keyed, ...values };
  return request<LimitsOut>("PATCH", `/limit${queryText({ namespace: splitId(id).namespace })}`, body);
}
