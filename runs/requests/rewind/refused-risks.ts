/**
 * Words the refusal of a rewind. `force` accepts all risks at once, so the refusal names the further ones too.
 */
import { countText } from "../../views/phrase.ts";
import type { StateApi } from "../service.ts";
import { ignoring } from "../states.ts";

/** Both members are whole sentences. */
export interface RefusedRisk {
  readonly why: string;
  readonly ways: string;
}

/** A refusal names at most this many risks after its first one, and counts the rest. */
const furtherRisksMax = 5;

/**
 * Calls `check` with a list to which it adds the risks that nobody has accepted. A refusal of another kind ends that list,
 * because `force` would not get past it.
 *
 * @throws `bad_request` if the list is not empty
 */
export async function refusingRisks<T>(service: StateApi, check: (refused: RefusedRisk[]) => Promise<T>): Promise<T> {
  const refused: RefusedRisk[] = [];
  const outcome = await check(refused).catch((error: unknown) => {
    if (refused.length === 0) throw error;
    return ignoring("bad_request", "too_large", "encoded", "forbidden")(error);
  });
  const [first, ...further] = refused;
  if (first !== undefined) throw service.error("bad_request", refusalText(first, further));
  return outcome as T;
}

export function refusalText(first: RefusedRisk, further: readonly RefusedRisk[] = []): string {
  const sentences = [first.why, first.ways, 'To accept this risk, give "force".'];
  const others = [...new Set(further.map(({ why }) => why))].filter((why) => why !== first.why);
  if (others.length > 0) sentences.push(`That also accepts ${countText(others.length, "further risk")}.`);
  if (others.length > furtherRisksMax) sentences.push(`These are the first ${furtherRisksMax}.`);
  return [...sentences, ...others.slice(0, furtherRisksMax)].join(" ");
}
