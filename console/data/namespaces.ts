/** Reads what each namespace has for itself, such as its limits and its schedules. */
import { namespaceOf } from "../../protocol/frozen/names.ts";
import type { NamespacesOut } from "../../protocol/http/inspection.ts";
import type { Get } from "./live.ts";
import { scopes } from "./session.ts";

const spacesMax = 50;

export const moreText = "There are more than this page shows. Add ?prefix=NAMESPACE: before the # of the address.";

/** Each namespace with its colon, and the empty one. It leaves out those in which the token may read nothing below `prefix`. */
export async function readSpaces(get: Get, prefix: string) {
  const wide = scopes().filter((scope) => /^[\w.-]*$/.test(scope));
  const lists = await Promise.all(wide.map((scope) => get<NamespacesOut>("/namespaces", { prefix: scope })));
  const found = lists.flatMap(({ Namespaces }) => Namespaces.map((name) => `${name}:`));
  const all = [...new Set([...scopes().map(namespaceOf), ...found])].filter(
    (space) => scopes(space + prefix).length > 0,
  );
  return {
    spaces: all.slice(0, spacesMax),
    areAll: all.length <= spacesMax && lists.every(({ Complete }) => Complete),
  };
}
