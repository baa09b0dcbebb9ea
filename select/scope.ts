/**
 * The parts of a name: `shop:order/17` is in the namespace `shop:` and has the type `shop:order/`. Only reads know these
 * parts. For the engine a name is plain text.
 */

/** As in sdk/client/namespace.ts. */
const namespace = /^[\w.-]{1,40}:/;

/** With its colon; empty if the name has none. */
export function namespaceOf(name: string): string {
  return name.includes(":") ? (namespace.exec(name)?.[0] ?? "") : "";
}

/** The prefixes of a name that have their own lists and counts, the widest first: all names, its namespace, its type. */
export function scopesOf(name: string): string[] {
  const scopes = [""];
  const space = namespaceOf(name);
  const slash = name.indexOf("/");
  if (space !== "") scopes.push(space);
  if (slash >= 0) scopes.push(name.slice(0, slash + 1));
  return scopes;
}
