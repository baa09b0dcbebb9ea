/**
 * Reads what the package exports, with the compiler of TypeScript: names, short signatures, options and docstrings.
 */
import { join } from "node:path";
import ts from "typescript";
import { docstringOf, oneLine, remarksOf } from "./docstrings.ts";

/** An exported name, or a field or method of an exported type. Each overload that has a docstring is one of these. */
export interface Described {
  readonly name: string;
  /** The names of the parameters, such as `(id, options?)`. Empty for anything but a function. */
  readonly parameters: string;
  /** The type of a field, or the result of a function. */
  readonly type: string;
  readonly isOptional: boolean;
  readonly text: string;
  /** Further rules as Markdown, or an empty string. */
  readonly remarks: string;
  /** The fields of the options and filters that a function takes. */
  readonly options: () => Described[];
  /** Types that inherit a field have the same declaration of it. */
  readonly declaration: ts.Node | undefined;
}

/** The parameters whose fields are options. */
const optionsNames = /^(options|filter|values|lease)$/;
/** The parameters whose names in the source would not help a reader. */
const shownNames = new Map(Object.entries({ given: "options", process: "target", place: "permit" }));

/** The exports of some modules. */
export class Declarations {
  readonly #root: string;
  readonly #program: ts.Program;
  readonly #checker: ts.TypeChecker;

  /** @param modules paths from `root` */
  constructor(root: string, modules: readonly string[]) {
    this.#root = root;
    this.#program = ts.createProgram(
      modules.map((module) => join(root, module)),
      { strict: true, module: ts.ModuleKind.NodeNext, lib: ["lib.es2023.d.ts"], types: [] },
    );
    this.#checker = this.#program.getTypeChecker();
  }

  /** The functions, classes and constants of a module, in the order of their names. */
  values(module: string): Described[] {
    return this.#exports(module)
      .filter(([, symbol]) => symbol.flags & ts.SymbolFlags.Value)
      .flatMap(([name, symbol]) => this.#describe(symbol).map((one) => ({ ...one, name })))
      .sort((a, b) => a.name.localeCompare(b.name, "en"));
  }

  /** The fields and methods of an exported type: its own first, then the inherited ones. */
  members(module: string, name: string): Described[] {
    const [, symbol] = this.#exports(module).find(([exported]) => exported === name) ?? [];
    if (symbol === undefined) throw new Error(`${module} does not export ${name}`);
    return this.#membersOf(this.#checker.getDeclaredTypeOfSymbol(symbol));
  }

  #exports(module: string): (readonly [string, ts.Symbol])[] {
    const source = this.#program.getSourceFile(join(this.#root, module));
    const symbol = source && this.#checker.getSymbolAtLocation(source);
    if (symbol === undefined) throw new Error(`${module} exports nothing`);
    return this.#checker
      .getExportsOfModule(symbol)
      .map((one) => [one.name, one.flags & ts.SymbolFlags.Alias ? this.#checker.getAliasedSymbol(one) : one]);
  }

  #membersOf(type: ts.Type): Described[] {
    const members = this.#checker.getPropertiesOfType(type.getNonNullableType());
    return members.filter(isListed).flatMap((member) => this.#describe(member));
  }

  #describe(symbol: ts.Symbol): Described[] {
    const { name, declarations = [] } = symbol;
    const [declaration] = declarations;
    const isOptional = (symbol.flags & ts.SymbolFlags.Optional) !== 0;
    const text = declarations.map(docstringOf).find(Boolean) ?? "";
    const declared = (declaration as { readonly type?: ts.Node } | undefined)?.type?.getText() ?? "";
    const remarks = declarations.map(remarksOf).find(Boolean) ?? "";
    const type = shortType(declared);
    const field = { name, parameters: "", type, isOptional, text, remarks, options: () => [], declaration };

    const calls = this.#checker.getTypeOfSymbol(symbol).getCallSignatures();
    const overloads = calls.filter((call) => docstringOf(call.declaration) !== "");
    if (overloads.length > 1)
      return overloads.map((call) => ({ ...field, ...this.#signature(call), text: docstringOf(call.declaration) }));
    const [longest] = [...calls].sort((a, b) => b.parameters.length - a.parameters.length);
    // The rest parameter of a shorter overload may be empty.
    const mayLack = (call: ts.Signature, one: ts.ParameterDeclaration) =>
      one.questionToken !== undefined || (call !== longest && one.dotDotDotToken !== undefined);
    const requiredOf = (call: ts.Signature) => call.getDeclaration().parameters.filter((one) => !mayLack(call, one));
    const fewest = Math.min(...calls.map((call) => requiredOf(call).length));
    return [longest ? { ...field, ...this.#signature(longest, fewest) } : field];
  }

  /** @param required other overloads leave out the parameters after so many */
  #signature(call: ts.Signature, required = Infinity): Pick<Described, "parameters" | "type" | "options"> {
    const { parameters, type } = call.getDeclaration();
    const taken = parameters.filter((one) => optionsNames.test(nameOf(one)));
    const result = this.#checker.typeToString(call.getReturnType(), undefined, ts.TypeFormatFlags.NoTruncation);
    return {
      parameters: `(${parameters.map((one, at) => parameterText(one, at >= required)).join(", ")})`,
      // Web types are `any` without the library DOM, so the declared type says more.
      type: resultText(result === "Promise<any>" && type ? type.getText() : result),
      options: () => taken.flatMap((one) => this.#membersOf(this.#checker.getTypeAtLocation(one))),
    };
  }
}

/**
 * Leaves out private and internal fields, those that only carry a type, those of built-in types such as `Error`, and those
 * whose key is a symbol.
 */
function isListed(symbol: ts.Symbol): boolean {
  const isInternal = /^([~#]|__@)/.test(symbol.name) || symbol.getJsDocTags().some(({ name }) => name === "internal");
  return !isInternal && (symbol.declarations ?? []).some((one) => !one.getSourceFile().isDeclarationFile);
}

function nameOf({ name }: ts.ParameterDeclaration): string {
  return ts.isIdentifier(name) ? (shownNames.get(name.text) ?? name.text) : "options";
}

function parameterText(parameter: ts.ParameterDeclaration, isOptional: boolean): string {
  const { dotDotDotToken, questionToken, initializer } = parameter;
  return `${dotDotDotToken ? "..." : ""}${nameOf(parameter)}${isOptional || questionToken || initializer ? "?" : ""}`;
}

/** Without the promise, and without type arguments: `Promise<StartedRun<Output, D>>` is `StartedRun`. */
function resultText(type: string): string {
  // The result of a step is both a promise and a case of a select.
  const promise = shortType(type).replace(/^(Promise<\w+>) & .*/, "$1");
  const value = promise.replace(/^Promise<(.*)>$/, "$1");
  if (value.includes('D["vars"]')) return "Vars";
  if (value.startsWith("SchemaOutput")) return "Reply";
  return value.replace(/^AsyncGenerator<(\w+).*/, "AsyncGenerator of $1").replace(/<.*>/, "");
}

/** Without the words that tell a reader nothing. A function that is an option is only called a function. */
function shortType(type: string): string {
  const plain = oneLine(type)
    .replace(/Readonly<(RunHeaders|Record<[^>]*>)>/g, "$1")
    .replace(/(?<=Keyed)<[^>]*>/g, "")
    .replace(/NoInfer<LabelNames<Vars>>/, "string")
    .replace(/^[SR]$/, "object")
    .replace(/RunHeaders/g, "Record<string, string>")
    .replace(/readonly |web\.| \| undefined$/g, "");
  return plain.replace(/\(\(.*=>.*\)$|^\(.*=>.*|\{ of\(.*/, "function");
}
