/**
 * The pages of docs/reference/ are made of docstrings, and so is `npm run reference`: every name that the package exports has one.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import ts from "typescript";
import { expect, test } from "vitest";
import { codeRows } from "../../tools/reference/error-codes.ts";
import { undecidedCodes } from "../../runs/views/outcome.ts";
import { referencePages } from "../../tools/reference/pages.ts";
import { codesIn } from "../../tools/reference/thrown-codes.ts";
import { errorCodes } from "../../protocol/errors.ts";
import { listFiles, root } from "../tidy/sources.ts";

const read = (path: string) => readFileSync(join(root, path), "utf8");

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
      const resolvedFileName = join(dirname(from), text);
      return { resolvedModule: text.startsWith(".") ? { resolvedFileName, extension: ts.Extension.Ts } : undefined };
    });
  return ts.createProgram(
    files.map((file) => join(root, file)),
    options,
    host,
  );
}

test("a code with which slct fails a run is a finding, unless code or a person has decided it", () => {
  const failing = Object.entries(codeRows).flatMap(([code, { run }]) => (run?.includes("fail") ? code : []));
  expect(failing.filter((code) => !undecidedCodes.has(code)).sort()).toEqual(["aborted", "failed", "refused"]);
});

test("every exported name has a docstring", () => {
  const entries = ["sdk/client.ts", "sdk/sdk.ts", "src/testing/testing.ts"];
  const program = programOf([...entries, "sdk/client/operations.ts"]);
  expect(entries.flatMap((entry) => undocumented(program, entry))).toEqual([]);
  expect(undocumented(program, "sdk/client/operations.ts"), "a file that is not public").toContain(
    "sdk/client/operations.ts: operationCalls",
  );
});

test("the reference of the SDK is up to date (REWRITE=1 rewrites it)", { timeout: 300_000 }, () => {
  for (const [path, text] of Object.entries(referencePages(root))) {
    if (process.env["REWRITE"] === "1") writeFileSync(join(root, path), text);
    expect(read(path), path).toBe(text);
  }
});

test("the table of error codes has those of the sources, and no others", { timeout: 300_000 }, () => {
  // The findings of `check`, the problems of runs and the ends of a host's sessions have a `code` too.
  const others = ["code_changed", "no_version", "given_back", "stopped", "internal"];
  const files = listFiles("sdk/*.ts", "runs/*.ts", "protocol/*.ts", "src/testing/*.ts", "src/embedded/*.ts");
  const thrown = files
    .filter((path) => !path.startsWith("sdk/worker/check/"))
    .flatMap((path) => codesIn(read(path)))
    .filter((code) => /^[a-z_]+$/.test(code) && !others.includes(code));
  expect([...new Set(thrown)].filter((code) => !(code in codeRows))).toEqual([]);
  const known = new Set<string>([...thrown, ...errorCodes]);
  expect(Object.keys(codeRows).filter((code) => !known.has(code))).toEqual([]);
});
