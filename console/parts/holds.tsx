/** The holds of the cluster, and the buttons that begin and end one. */
import { splitId } from "../../protocol/frozen/names.ts";
import { holdText, releaseOutcome, scopeText, type HoldOut, type HoldsOut } from "../../protocol/http/holds.ts";
import { isWorkflowName } from "../../protocol/names.ts";
import { mayWrite, readOnce, settings } from "../data/session.ts";
import { askToChange } from "./change.tsx";
import { Button } from "./page.tsx";
import { Age } from "./time.tsx";

export function HoldLine({ hold }: { hold: HoldOut }) {
  return (
    <div class="finding row">
      <p class="grow">
        <b>{holdText(hold)}</b> Its runs keep their signals and timers, and get no worker.
      </p>
      <Age at={hold.Since} />
      {mayWrite(hold.Scope) && <Button text="Release…" run={() => askToRelease(hold)} />}
    </div>
  );
}

export function askToHold(): void {
  askToChange({
    title: "Hold runs",
    text: "Held runs keep their signals and timers, and get no worker. Name a workflow such as order or shop:order, or a namespace such as shop:",
    fields: { "Workflow or namespace": settings["prefix"] ?? "", "Reason (optional)": "", "The whole cluster": false },
    send: async ({ values: [name = "", reason = "", isCluster], request }) => {
      const Scope = scopeOf(name.trim(), isCluster === "true");
      const { Holds } = await request<HoldsOut>("POST", "/hold", { Scope, Reason: reason.trim() || undefined });
      return Holds.filter((hold) => hold.Scope === Scope)
        .map(holdText)
        .join();
    },
  });
}

function scopeOf(name: string, isCluster: boolean): string {
  if (isCluster !== (name === "")) throw new Error("Name a workflow or a namespace, or else choose the whole cluster.");
  const { id } = splitId(name.replace(/\/$/, ""));
  if (id !== "" && !isWorkflowName(id)) throw new Error(`${name} is not the name of a workflow or a namespace.`);
  return id === "" ? name : name.replace(/\/?$/, "/");
}

function askToRelease(hold: HoldOut): void {
  const { Scope } = hold;
  const factsOf = (one: HoldOut | undefined) => JSON.stringify([one?.Since, one?.Reason]);
  askToChange({
    title: `Release ${scopeText(Scope)}`,
    text: "Workers get its runs again at once.",
    seen: { facts: factsOf(hold), shown: holdText(hold) },
    look: async () => {
      const now = (await readOnce<HoldsOut>("/hold", {})).Holds.find((one) => one.Scope === Scope);
      return now ? { facts: factsOf(now), shown: holdText(now) } : { facts: "", refusal: "This hold has ended." };
    },
    send: async ({ request }) => {
      const { text, left } = releaseOutcome(
        Scope,
        true,
        (await request<HoldsOut>("POST", "/release", { Scope })).Holds,
      );
      return [`${text.replace("t", "T")}.`, ...left.map(holdText)].join(" ");
    },
  });
}
