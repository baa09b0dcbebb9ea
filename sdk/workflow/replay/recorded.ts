/**
 * Lets the SDK's own workflows follow the journal, where their operations depend on values that a deployment may
 * change. Such code asks for what the run has done before, and decides freely only where the journal ends.
 */
import { caseOps } from "../../../protocol/http/case-ops.js";
import { operationAhead, type Scope } from "../../interpreter/for-code.js";
import { otherRunCalls } from "../operations/effects.js";
import type { Instance, Recorded } from "./instance.js";

export function recorded(scope: Scope, instance: Instance): Recorded {
  const { run } = instance;
  return {
    hasNext: () => operationAhead(run, scope, 1) !== undefined,
    nextStep: () => {
      const next = operationAhead(run, scope, 1);
      return next?.kind === "step" ? next.name : undefined;
    },
    replayCall: (likely) => {
      const start = operationAhead(run, scope, 1);
      const wait = operationAhead(run, scope, 2);
      if (start?.kind !== "spawn") return undefined;
      const hasDeadline = wait?.kind === "select" && wait.cases.some(({ Op }) => Op === caseOps.time);
      // The service has the deadline of a recorded wait. The duration only gives that wait the same cases.
      const recordedWithin = hasDeadline ? (likely?.within ?? "1 day") : undefined;
      const within = wait === undefined ? likely?.within : recordedWithin;
      const called = {
        name: start.name,
        version: "",
        isRecorded: true,
        ...(within !== undefined && { within }),
      } as const;
      return otherRunCalls(scope, instance).call(called, null);
    },
  };
}
