/** The top of a state's page: why the state does not continue, and what helps. */
import type { StateOut } from "../../protocol/http/responses.js";
import { explain } from "../../runs/views/explanation.js";
import { isRunData } from "../../runs/format/format.js";
import type { WhyOut } from "../../protocol/http/inspection.js";
import { runOf } from "../../runs/format/run.js";
import { awaitedText } from "../../runs/views/waiting.js";
import { useFinding } from "../data/summary.js";
import { Explained, useSurroundings, waitLine } from "../run/explanation.js";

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
