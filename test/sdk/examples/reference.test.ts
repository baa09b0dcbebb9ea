/**
 * `npm run reference` shows docstrings: every name that the package exports has one.
 */
import { dirname, join } from "node:path";
import ts from "typescript";
import { expect, test } from "vitest";
import { root } from "../../tidy/sources.js";

/** The names without a docstring that a file exports. */
function undocumented(program: ts.Program, file: string): string[] {
  const checker = program.getTypeChecker();
  const source = program.getSourceFile(join(root, file));
  const module = source && checker.getSymbolAtLocation(source);
  if (module === undefined) throw new Error(`${file} exports nothing`);
  const names = checker.getExportsOfModule(module).filter((name) => {
    const symbol = name.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(name) : name;
    return symbol.getDocumentationComment(checker).length === 0;
  });
  return names.map(({ name }) => `${file}: ${name}`);
}

/** Only our own files: comments need no types, and reading those of all packages takes long. */
function programOf(files: readonly string[]): ts.Program {
  const options: ts.CompilerOptions = { noLib: true, types: [] };
  const host = ts.createCompilerHost(options);
  host.resolveModuleNameLiterals = (names, from) =>
    names.map(({ text }) => {
      const resolvedFileName = join(dirname(from), text.replace(/\.js$/, ".ts"));
      return { resolvedModule: text.startsWith(".") ? { resolvedFileName, extension: ts.Extension.Ts } : undefined };
    });
  return ts.createProgram(
    files.map((file) => join(root, file)),
    options,
    host,
  );
}

test("every exported name has a docstring", () => {
  const entries = ["sdk/client.ts", "sdk/sdk.ts", "testkit/testing.ts"];
  const program = programOf([...entries, "sdk/client/operations.ts"]);
  expect(entries.flatMap((entry) => undocumented(program, entry))).toEqual([]);
  expect(undocumented(program, "sdk/client/operations.ts"), "a file that is not public").toContain(
    "sdk/client/operations.ts: operationCalls",
  );
});
