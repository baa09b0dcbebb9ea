/**
 * Makes the one write of a change to a run. The write names the life of the state that was read, and has the caller's
 * Request-Id.
 *
 * The engine looks for that ID before any condition. So a repetition gets its first response, and changes nothing.
 */
import type { PutAnswerOut, StateOut } from "../../protocol/http/responses.ts";
import { longFingerprint } from "../../protocol/frozen/fingerprint.ts";
import type { PatchBody } from "../../protocol/http/requests.ts";
import type { Conditions, StateApi } from "./service.ts";
import { ignoring } from "./states.ts";

/**
 * A Request-Id counts separately for each route. But all routes for runs end in the same routes for states, so the name
 * of the route becomes part of the ID.
 */
export function requestIdFor(route: string, requestId: string | undefined): string | undefined {
  return requestId && longFingerprint(`${route}\n${requestId}`);
}

/**
 * With an empty body, the write only makes the service remember the request.
 *
 * @throws `version_mismatch`
 */
export function writeChange(
  service: StateApi,
  { ID, Life = 0 }: StateOut,
  body: PatchBody,
  given: Conditions,
): Promise<PutAnswerOut> {
  return service.patchState(ID, { ...body, If: { Life } }, given);
}

/** Whether the response comes from a write after `state` was read, and is not a remembered one. */
export function isAfter(response: PutAnswerOut, { Life = response.Life, Version }: StateOut): boolean {
  return response.Life === Life && response.Version > Version;
}

/**
 * Whether the service has accepted this request before. No state has version 0, so only a remembered response can
 * succeed.
 */
export async function isRepeated(service: StateApi, state: StateOut, requestId: string | undefined): Promise<boolean> {
  if (requestId === undefined) return false;
  const asked = writeChange(service, state, {}, { requestId, ifVersion: 0 });
  return (await asked.catch(ignoring("version_mismatch", "not_found"))) !== undefined;
}
