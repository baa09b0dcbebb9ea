/** The top of a state's page: why the state does not continue, and what helps. */
import type { StateOut } from "../../protocol/http/responses.ts";
import { explain } from "../../runs/views/explanation.ts";
import { isRunData } from "../../runs/format/format.ts";
import type { WhyOut } from "../../protocol/http/inspection.ts";
import { runOf } from "../../runs/format/run.ts";
import { awaitedText } from "../../runs/views/waiting.ts";
import { useFinding } from "../data/summary.ts";
import { Explained, useSurroundings, waitLine } from "../run/explanation.tsx";

const waitsMax = 4;

export function Why({ state, why }: { state: StateOut; why: WhyOut }) {
  const names = isRunData(state.Data) ? runOf(state.Data)?.names : undefined;
  const explanation = explain({ why, ...useSurroundings({ why }), names });
  const finding = useFinding(({ Kind, Members }) => Kind !== "failed" && Members.includes(why.ID));
  const isStuck = explanation.isStuck || (why.Status === "waiting" && finding !== undefined);
  const atChannels = why.Waits.filter(({ Routine, Chan }) => !Routine && Chan).slice(0, waitsMax);
  return (
    <div class={`box why ${isStuck ? "stuck" : ""}`}>
      <Explained id={why.ID} explanation={explanation} />
      {atChannels.filter((wait) => !awaitedText(why.ID, wait)).map((wait) => waitLine(why, wait))}
      {!why.Complete && <small>There may be more: the search reached a limit, or names that you may not read.</small>}
    </div>
  );
}
