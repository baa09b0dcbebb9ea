/**
 * Compares the declarations of two releases, member by member.
 *
 * Assignability alone cannot do it: it misses an option that is gone, and refuses all types with private members.
 * A union may gain literals and objects, such as a new error code. Conditional types are left to the programs of the release.
 */
import ts from "typescript";

interface TypePosition {
  readonly path: string;
  /** Who makes the value. Unknown for an exported type, until a function uses it. */
  readonly maker: "program" | "sdk" | undefined;
}

const { TypeFlags, SymbolFlags, SignatureKind } = ts;
const isObject = (type: ts.Type) => (type.flags & (TypeFlags.Object | TypeFlags.Intersection)) !== 0;
const isOpen = (type: ts.Type) => (type.flags & (TypeFlags.Instantiable | TypeFlags.Any)) !== 0;
const isOptional = (symbol: ts.Symbol) => (symbol.flags & SymbolFlags.Optional) !== 0;
const membersOf = (type: ts.Type) => (type.isUnion() ? type.types : [type]);
const fewest = (lists: readonly string[][]) => lists.toSorted((a, b) => a.length - b.length)[0];

export class Signatures {
  readonly #checker: ts.TypeChecker;
  readonly #madeBySdk: ReadonlySet<string>;
  readonly #known = new Map<string, string[]>();

  /** @param madeBySdk types that programs only pass on, so that they may gain members */
  constructor(program: ts.Program, madeBySdk: readonly string[]) {
    this.#checker = program.getTypeChecker();
    this.#madeBySdk = new Set(madeBySdk);
  }

  /** @param file imports an old module, and then today's */
  breaks(file: ts.SourceFile): string[] {
    const checker = this.#checker;
    const [old = [], today = []] = file.statements
      .filter(ts.isImportDeclaration)
      .map(({ moduleSpecifier }) =>
        checker.getExportsOfModule(checker.getSymbolAtLocation(moduleSpecifier) as ts.Symbol),
      );
    const target = (one: ts.Symbol) => (one.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(one) : one);
    const found = old.flatMap((exported) => {
      const [path, same] = [exported.name, today.find(({ name }) => name === exported.name)];
      if (same === undefined) return [`${path} is missing`];
      const [a, b] = [target(exported), target(same)];
      if (a.flags & SymbolFlags.Value) return this.#symbols(a, b, { path, maker: "sdk" });
      const [one, other] = [checker.getDeclaredTypeOfSymbol(a), checker.getDeclaredTypeOfSymbol(b)];
      return [
        ...typeArguments(a.declarations?.[0], b.declarations?.[0], path),
        ...this.#types(one, other, { path, maker: undefined }),
      ];
    });
    return [...new Set(found)];
  }

  #symbols(old: ts.Symbol, today: ts.Symbol, place: TypePosition): string[] {
    return this.#types(this.#checker.getTypeOfSymbol(old), this.#checker.getTypeOfSymbol(today), place);
  }

  #types(old: ts.Type, today: ts.Type, place: TypePosition): string[] {
    const checker = this.#checker;
    const { path, maker } = place;
    if (old === today || [old, today].flatMap(membersOf).some(isOpen) || old.flags & TypeFlags.Void) return [];
    if (today.flags & TypeFlags.Unknown) return maker === "sdk" ? [`${path} is unknown`] : [];
    if (old.flags & TypeFlags.Unknown && maker === "sdk") return [];
    const lost = membersOf(old).flatMap((one) => {
      const lacking = [`${path} cannot be ${checker.typeToString(one)}`];
      const isMoreExact = maker !== "program" && one.flags & TypeFlags.String && checker.isTypeAssignableTo(today, old);
      if (!isObject(one)) return isMoreExact || checker.isTypeAssignableTo(one, today) ? [] : lacking;
      return (
        fewest(
          membersOf(today)
            .filter(isObject)
            .map((other) => this.#objects(one, other, place)),
        ) ?? lacking
      );
    });
    const kindOf = (one: ts.Type) =>
      isObject(one) ? "an object" : checker.typeToString(checker.getBaseTypeOfLiteralType(one));
    const kinds = membersOf(old).map(kindOf);
    const gained =
      maker === "sdk"
        ? membersOf(today)
            .map(kindOf)
            .filter((kind) => !kinds.includes(kind))
        : [];
    return [...lost, ...gained.map((kind) => `${path} can be ${kind}`)];
  }

  #objects(old: ts.Type, today: ts.Type, { path, maker }: TypePosition): string[] {
    if (old === today) return [];
    const checker = this.#checker;
    const name = (old.aliasSymbol ?? old.getSymbol())?.name ?? "";
    const base =
      today.isIntersection() && old.getSymbol() && today.types.find((one) => one.getSymbol() === old.getSymbol());
    if (base && maker !== "program") return this.#objects(old, base, { path, maker });
    const place = { path, maker: this.#madeBySdk.has(name) ? ("sdk" as const) : maker };
    const texts = [old, today].map((one) => checker.typeToString(one, undefined, ts.TypeFormatFlags.NoTruncation));
    const key = [...texts, place.maker].join("\n");
    if (!this.#known.has(key)) {
      // A type can contain itself.
      this.#known.set(key, []);
      const takesMore = maker !== "sdk" && name === "Promise" && today.getSymbol()?.name === "PromiseLike";
      const isSameClass =
        takesMore || old.getSymbol() === today.getSymbol() || [old, today].every((one) => checker.isArrayLikeType(one));
      const isGeneric =
        isSameClass && [old, today].every((one) => (one as ts.ObjectType).objectFlags & ts.ObjectFlags.Reference);
      this.#known.set(key, [
        ...new Set(isGeneric ? this.#contents(old, today, place) : this.#members(old, today, place)),
      ]);
    }
    return this.#known.get(key) ?? [];
  }

  /** Of two arrays, promises or other types of the platform. */
  #contents(old: ts.Type, today: ts.Type, place: TypePosition): string[] {
    const [before = [], now = []] = [old, today].map((one) => this.#checker.getTypeArguments(one as ts.TypeReference));
    return before.flatMap((one, n) => (now[n] ? this.#types(one, now[n], place) : [`${place.path}[${n}] is missing`]));
  }

  #members(old: ts.Type, today: ts.Type, { path, maker }: TypePosition): string[] {
    const named = (type: ts.Type) =>
      type.getProperties().filter(({ name }) => !/^(__|#|~types$|prototype$)/.test(name));
    const changed = named(old).flatMap((member) => {
      const [same, at] = [today.getProperty(member.name), `${path}.${member.name}`];
      if (same === undefined) return [`${at} is missing`];
      const isOfPlatform = member.valueDeclaration !== undefined && member.valueDeclaration === same.valueDeclaration;
      return isOfPlatform ? [] : this.#symbols(member, same, { path: at, maker });
    });
    const added =
      maker === "program" ? named(today).filter((one) => !isOptional(one) && !old.getProperty(one.name)) : [];
    const calls = [SignatureKind.Call, SignatureKind.Construct].flatMap((kind) => {
      const [before = [], now = []] = [old, today].map((type) => this.#checker.getSignaturesOfType(type, kind));
      return before.flatMap(
        (one) => fewest(now.map((other) => this.#calls(one, other, { path, maker }))) ?? [`${path} is no function`],
      );
    });
    const [values, todays] = [old.getStringIndexType(), today.getStringIndexType()];
    const indexed =
      values && (todays ? this.#types(values, todays, { path: `${path}[]`, maker }) : [`${path}[] is missing`]);
    return [...changed, ...added.map(({ name }) => `${path}.${name} is required`), ...calls, ...(indexed ?? [])];
  }

  #calls(old: ts.Signature, today: ts.Signature, { path, maker }: TypePosition): string[] {
    const caller = maker && (maker === "sdk" ? "program" : "sdk");
    const needed = ({ parameters }: ts.Signature) =>
      parameters
        .map((one) => one.valueDeclaration as ts.ParameterDeclaration)
        .filter((one) => !one.questionToken && !one.dotDotDotToken).length;
    return [
      ...typeArguments(old.declaration, today.declaration, path),
      ...(maker === "sdk" && needed(today) > needed(old) ? [`${path} needs more arguments`] : []),
      ...old.parameters.flatMap(({ name }, n) => {
        const hasRest = today.declaration !== undefined && ts.hasRestParameter(today.declaration);
        if (n >= today.parameters.length && !hasRest) return [`${path}(${name}) is missing`];
        return this.#types(old.getTypeParameterAtPosition(n), today.getTypeParameterAtPosition(n), {
          path: `${path}(${name})`,
          maker: caller,
        });
      }),
      ...this.#types(old.getReturnType(), today.getReturnType(), { path: `${path}()`, maker }),
    ];
  }
}

function typeArguments(old: ts.Node | undefined, today: ts.Node | undefined, path: string): string[] {
  const [before = [], now = []] = [old, today].map(
    (one) => (one as ts.InterfaceDeclaration | undefined)?.typeParameters,
  );
  const needed = (list: readonly ts.TypeParameterDeclaration[]) => list.filter((one) => !one.default).length;
  const areInferred = before.length === 0 && ts.isFunctionLike(old);
  return areInferred || (now.length >= before.length && needed(now) <= needed(before))
    ? []
    : [`${path} takes other type arguments`];
}
