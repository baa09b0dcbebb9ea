/**
 * Selects for a cluster that lacks the feature `references`, as all clusters of release 0.4.0 and before do.
 */
import { present } from "../../../protocol/frozen/present.js";
import type { SelectBody } from "../../../protocol/requests.js";

/** Removes `OfRun` from the cases. A wait for a result then means whichever run has the ID. */
export function withoutReferences(select: SelectBody): SelectBody {
  if (!select.Cases?.some(({ OfRun }) => OfRun !== undefined)) return select;
  return { ...select, Cases: select.Cases.map((one) => present({ ...one, OfRun: undefined })) };
}
