/** Compares two OpenAPI documents: the newer API must take all requests of the older one, and respond with all its fields. */

/** Any object of a document. */
interface Part {
  readonly $ref?: string;
  readonly name?: string;
  readonly in?: string;
  readonly schema?: Part;
  readonly content?: Parts;
  readonly headers?: Parts;
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Part[];
  readonly oneOf?: readonly Part[];
  readonly items?: Part;
  readonly properties?: Parts;
  readonly required?: readonly string[] | boolean;
  readonly [bound: `${"min" | "max"}${string}`]: number | undefined;
}
type Parts = Readonly<Record<string, Part>>;

interface Operation {
  readonly parameters?: readonly Part[];
  readonly requestBody?: Part;
  readonly responses: Parts;
}

export interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: Readonly<Record<string, Parts>>;
}

export function routeBreaks(documents: Readonly<Record<"old" | "today", Document>>): string[] {
  /** @param within the references that lead here. A schema may contain itself, as an error does its cause */
  function compare(
    path: string,
    given: Part,
    found: Part | undefined,
    isInput: boolean,
    within: readonly string[] = [],
  ): string[] {
    if (found === undefined) return [`${path} is missing`];
    if (given.$ref !== undefined && within.includes(given.$ref)) return [];
    const inner = given.$ref === undefined ? within : [...within, given.$ref];
    const todays = alternatives(documents.today, found);
    const olds = alternatives(documents.old, given);
    return olds.flatMap((old) => {
      const fitting = todays.filter(({ type }) => type === undefined || type === old.type);
      const breaks = fitting.map((today) => [
        ...(isInput ? narrowed(old, today) : []).map((what) => `${path} ${what}`),
        ...(isInput ? without(today, old) : without(old, today)).map(
          (name) => `${path}.${name} is ${isInput ? "required" : "optional"}`,
        ),
        ...Object.entries(membersOf(old)).flatMap(([name, part]) =>
          compare(`${path}.${name}`, part, membersOf(today)[name], isInput, inner),
        ),
      ]);
      const fewest = breaks.sort((a, b) => a.length - b.length)[0] ?? [`${path} is no ${String(old.type)}`];
      // One response with optional fields may now be described as several.
      const isSplit = !isInput && olds.length === 1;
      return isSplit ? fewest.filter((one) => breaks.every((others) => others.includes(one))) : fewest;
    });
  }

  return Object.entries(documents.old.paths).flatMap(([path, methods]) =>
    Object.entries(methods).flatMap(([method, old]) => {
      const [route, today] = [`${method.toUpperCase()} ${path}`, documents.today.paths[path]?.[method]];
      if (today === undefined) return [`${route} is missing`];
      return [
        ...compare(`${route} request`, requestOf(documents.old, old), requestOf(documents.today, today), true),
        ...compare(`${route} response`, { properties: old.responses }, { properties: today.responses }, false),
      ];
    }),
  );
}

/** Parameters and body as one schema. */
function requestOf(document: Document, { parameters = [], requestBody }: Operation): Part {
  const parts = parameters
    .flatMap((one) => alternatives(document, one))
    .map((one) => [`${one.in}:${one.name}`, one] as const);
  const all = [...parts, ...(requestBody ? [["body", requestBody] as const] : [])];
  return { properties: Object.fromEntries(all), required: all.filter(([, one]) => one.required).map(([name]) => name) };
}

/** Follows references, and splits unions. */
function alternatives(document: Document, part: Part): Part[] {
  const [, , kind = "", name = ""] = part.$ref?.split("/") ?? [];
  const target = document.components[kind]?.[name];
  const others = target ? [target] : part.properties ? undefined : (part.anyOf ?? part.oneOf);
  if (others) return others.flatMap((one) => alternatives(document, one));
  return typeof part.type === "object" ? part.type.map((type) => ({ ...part, type })) : [part];
}

function membersOf({ properties, content, headers, schema, items }: Part): Parts {
  return { ...properties, ...content, ...headers, ...(schema && { schema }), ...(items && { "[]": items }) };
}

/** The members that only `one` requires. */
function without(one: Part, other: Part): string[] {
  const requiredIn = ({ required }: Part) => (typeof required === "object" ? required : []);
  return requiredIn(one).filter((name) => !requiredIn(other).includes(name));
}

function narrowed(old: Part, today: Part): string[] {
  const valuesOf = (part: Part) => part.enum ?? (part.const === undefined ? undefined : [part.const]);
  const lost = (valuesOf(old) ?? ["other values"]).filter((value) => valuesOf(today)?.includes(value) === false);
  const bounds = ["imum", "Length", "Items", "Properties"].flatMap((what) => [
    ...((today[`min${what}`] ?? -Infinity) > (old[`min${what}`] ?? -Infinity) ? [`has a higher min${what}`] : []),
    ...((today[`max${what}`] ?? Infinity) < (old[`max${what}`] ?? Infinity) ? [`has a lower max${what}`] : []),
  ]);
  return [...lost.map((value) => `refuses ${JSON.stringify(value)}`), ...bounds];
}
