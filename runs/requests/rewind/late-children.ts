/**
 * Looks at the children that began after the failure or the interruption which a rewind removes, and changes none.
 *
 * Only the worker finds out whether the start of such a child stays. If it does not, the code may start another child for
 * the same work. That one must not get the keys of work that has been compensated.
 */
import { isMessage } from "../../../protocol/names.js";
import { lateChildrenOf, type Child } from "../../rules/rewind/children.js";
import type { Rewind } from "../../rules/rewind/rewind.js";
import { inGroups } from "../repair.js";
import type { StateApi } from "../service.js";
import { ignoring } from "../states.js";
import { childrenBeforeMs } from "./children.js";
import { lookAtDropped } from "./dropped-children.js";

/** Each later commit of the run repeats the new keys of these children, so they must stay few. */
const compensatedMax = 1000;

/**
 * The late children that have compensated or may still do so, themselves or below them. A child with an ID from the code
 * is left out, because the next start finds it.
 *
 * @throws `bad_request` if one of them has a failed compensation; `too_large`
 */
export async function compensatedLateChildren(service: StateApi, plan: Rewind): Promise<Child[]> {
  if (plan.way !== "continue") return [];
  const workflows = lateChildrenOf(plan).filter(({ id, isNamed, isTask }) => !isNamed && !isTask && !isMessage(id));
  const parent = { ...plan.view, verb: "retry", beforeMs: childrenBeforeMs(plan) };
  const found = await inGroups(service, workflows, (own, child) =>
    lookAtDropped(own, parent, child).catch(ignoring("forbidden")),
  );
  const compensated = workflows.filter((_, at) => (found[at]?.compensated.length ?? 0) > 0);
  if (compensated.length <= compensatedMax) return compensated;
  const why = `More than ${compensatedMax} children of ${plan.view.state.ID} have compensated since its failure.`;
  throw service.error("too_large", `${why} Give "from" with the step or call that has failed first.`);
}
