/**
 * A forced resume changes a run in place: it withdraws the waits that it sets aside, and keeps all others with their
 * results. Any other rewind replaces all waits, and so starts each timer again.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import { cancelSelect } from "../../../protocol/frozen/names.ts";
import type { PatchBody } from "../../../protocol/http/requests.ts";
import type { SelectOut } from "../../../protocol/http/responses.ts";
import { packRetries, unpackRetries } from "../../format/failed-steps.ts";
import { readPlaceName, readRetakeSelect, readRetrySelect, wakeSelect, type RunningData } from "../../format/run.ts";
import type { Rewind } from "./rewind.ts";

function isAside({ aside }: Rewind, { ID }: SelectOut): boolean {
  return aside.has(readRetrySelect(ID)?.op ?? readRetakeSelect(ID) ?? ID);
}

/** Whether the run would lose a timer or a result of the code that stays, if all its waits were replaced. */
export function reliesOnWaits(plan: Rewind): boolean {
  const kept = plan.view.state.Selects.filter((one) => one.ID !== cancelSelect && !readRetrySelect(one.ID));
  const hasProgress = ({ Result, Cases }: SelectOut) => Result ?? Cases.some(({ Op }) => Op === caseOps.time);
  return kept.some((select) => !isAside(plan, select) && hasProgress(select));
}

/** @param rewound the data for a rewind that replaces all waits */
export function dataInPlace({ data, aside }: Rewind, { gaps: _gaps, ...rewound }: RunningData): RunningData {
  const { waits, next, begun = [], takes } = data;
  const stays = ([op]: readonly [string, unknown]) => !aside.has(op);
  return {
    ...rewound,
    ...packRetries([...unpackRetries(data)].filter(stays)),
    ...(waits && { waits }),
    ...(next && { next }),
    begun: begun.filter(({ op }) => !aside.has(op)),
    takes: takes && Object.fromEntries(Object.entries(takes).filter(stays)),
  };
}

/** A worker ignores the results of spent operations, so only open waits are withdrawn. */
export function waitsInPlace(plan: Rewind): Pick<PatchBody, "Amend" | "Cancel" | "Add" | "Free"> {
  const { Selects, Places = [] } = plan.view.state;
  const Cancel = Selects.filter((one) => one.Result === undefined && isAside(plan, one)).map(({ ID }) => ID);
  const Free = [...new Set(Places.map(({ As }) => As))].filter((name) => plan.aside.has(readPlaceName(name) ?? ""));
  const isDue = Selects.some(({ Result }) => Result !== undefined);
  const Add = isDue ? [] : [{ ID: wakeSelect, Cases: [{ Op: caseOps.default }] }];
  return { Amend: true, Cancel, Add, ...(Free.length > 0 && { Free }) };
}
