/**
 * The rules of CONTRIBUTING.md that a program can check. Each rule is also shown to catch an offender.
 */
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import ts from "typescript";
import { describe, expect, test } from "vitest";
import { kindMembers } from "../../runs/format/format.ts";
import { cycles, violations } from "../tidy/matrix.ts";
import { lineOf, listFiles, nodesOf, parseSource, readSource, root, type Source } from "../tidy/sources.ts";

const sources = listFiles("*.ts", "*.tsx").map(readSource);
const functionLinesMax = 70;
/** A literal pause from here on is a sleep. Files that may: bounded polling of real processes. */
const sleepMsMin = 50;
const mayPause = new Set(["test/e2e/harness.ts"]);

/** Runs a rule over the project and over a made-up offender: a rule that catches nothing would pass for ever. */
function check(rule: (source: Source) => string[], offender: { path: string; text: string }): void {
  expect(rule(parseSource(offender.path, offender.text)), "the offender").not.toEqual([]);
  expect(sources.flatMap(rule)).toEqual([]);
}

describe("imports", () => {
  test("follow the matrix", () => {
    check(violations, { path: "raft/x.ts", text: `import { a } from "../protocol/errors.ts";` });
    check(violations, { path: "select/x.ts", text: `import type { a } from "../raft/types.ts";` });
    check(violations, { path: "cluster/x.ts", text: `import { a } from "../src/config.ts";` });
    check(violations, { path: "protocol/x.ts", text: `import { a } from "ajv";` });
    check(violations, { path: "sdk/session/x.ts", text: `import type { a } from "../client/clock.ts";` });
    check(violations, { path: "sdk/worker/x.ts", text: `import { a } from "../interpreter/commit.ts";` });
    check(violations, { path: "sdk/workflow/x.ts", text: `import { a } from "../interpreter/for-worker.ts";` });
    check(violations, { path: "protocol/x.ts", text: `import type { a } from "../runs/format/run.ts";` });
    check(violations, { path: "runs/format/x.ts", text: `import type { a } from "../views/summary.ts";` });
    check(violations, { path: "runs/views/x.ts", text: `import type { a } from "../rules/settle.ts";` });
    check(violations, { path: "runs/rules/x.ts", text: `import type { a } from "../requests/read.ts";` });
    check(violations, { path: "api/x.ts", text: `import { openNode } from "../cluster/start.ts";` });
  });

  test.for([
    ["select/states/x.ts", "../../runs/views/waiting.ts"],
    ["select/x.ts", "../cluster/inspect/problems.ts"],
    ["protocol/frozen/x.ts", "../duration.ts"],
    ["cluster/applier.ts", "../protocol/names.ts"],
    ["cluster/members/configuration.ts", "../inspect/state.ts"],
  ] as const)("of what replicas compute are frozen: %s cannot import %s", ([path, target]) => {
    expect(violations(parseSource(path, `import { a } from "${target}";`))).toHaveLength(1);
  });

  test.for([
    ["sdk/worker/x.ts", "../../migrations/runs/data.ts"],
    ["runs/format/x.ts", "../stored.ts"],
    ["runs/stored.ts", "../migrations/debts.ts"],
    ["cluster/members/x.ts", "../../migrations/version.ts"],
    ["migrations/x.ts", "../cluster/storage.ts"],
    ["migrations/runs/x.ts", "../../runs/stored.ts"],
    ["cluster/inspection/x.ts", "../requests/waits.ts"],
    ["login/x.ts", "../sdk/values/errors.ts"],
    ["src/embedded/x.ts", "../cli/errors.ts"],
  ] as const)("never point back, and reach migrations/ only at a door: %s cannot import %s", ([path, target]) => {
    expect(violations(parseSource(path, `import type { a } from "${target}";`))).toHaveLength(1);
  });

  test("have no cycles", () => {
    const pair = [
      parseSource("raft/a.ts", `import "./b.ts";`),
      parseSource("raft/b.ts", `export { c } from "./a.ts";`),
    ];
    expect(cycles(pair)).toEqual(["raft/a.ts → raft/b.ts → raft/a.ts"]);
    expect(cycles(sources)).toEqual([]);
  });

  test("are of named things only", () => {
    const rule = ({ path, tree }: Source) => {
      if (path.endsWith(".config.ts")) return [];
      const isDefault = (node: ts.Node) =>
        ts.isExportAssignment(node) ||
        (ts.canHaveModifiers(node) &&
          (ts.getModifiers(node) ?? []).some(({ kind }) => kind === ts.SyntaxKind.DefaultKeyword));
      const isStar = (node: ts.Node) => ts.isExportDeclaration(node) && node.exportClause === undefined;
      return nodesOf(tree)
        .filter((node) => isDefault(node) || isStar(node))
        .map((node) => `${path}:${lineOf(tree, node)}`);
    };
    check(rule, { path: "api/x.ts", text: `export default function f() {}` });
    check(rule, { path: "api/x.ts", text: `export * from "./y.ts";` });
  });
});

describe("size and names", () => {
  test(`no function has more than ${functionLinesMax} lines`, () => {
    const rule = ({ path, tree }: Source) =>
      nodesOf(tree)
        .filter(isMeasured)
        .flatMap((node) => {
          const first = lineOf(tree, node);
          const lines = tree.getLineAndCharacterOfPosition(node.end).line + 2 - first;
          return lines > functionLinesMax ? [`${path}:${first}: ${lines} lines`] : [];
        });
    check(rule, { path: "api/x.ts", text: `const f = () => {\n${"  x;\n".repeat(functionLinesMax)}};` });
  });

  test("no file is a drawer or a barrel", () => {
    const isBad = (path: string) => /(^|\/)(utils?|helpers?|common|misc|shared|index)(\.|\/)/.test(path);
    expect(isBad("api/utils.ts") && isBad("cluster/helpers/a.ts") && isBad("src/index.ts")).toBe(true);
    expect(sources.map(({ path }) => path).filter(isBad)).toEqual([]);
  });

  test("every file opens with its job", () => {
    const rule = ({ path, text }: Source) => (/^(#!.*\n)?\/\*\*/.test(text) || isTestOrConfig(path) ? [] : [path]);
    check(rule, { path: "api/x.ts", text: `import "y";` });
  });

  test("nothing is left for later", () => {
    const marks = new RegExp(["TO" + "DO", "FIX" + "ME", "X" + "XX"].map((mark) => `\\b${mark}\\b`).join("|"));
    const rule = ({ path, text }: Pick<Source, "path" | "text">) => (marks.test(text) ? [path] : []);
    check(rule, { path: "api/x.ts", text: `// ${"TO" + "DO"}: more` });
    const others = listFiles("*.md", "*.json", "*.js", "*.sh", "*.py", ".ci").map((path) => ({
      path,
      text: readText(path),
    }));
    expect(others.flatMap(rule)).toEqual([]);
  });
});

describe("purity", () => {
  test("the cores have no clock, chance, promises or process", () => {
    const banned =
      /^(Date|performance|process|Promise|fetch|set(Timeout|Interval|Immediate)|queueMicrotask|console|crypto)$/;
    const pure = /^(protocol|raft|select|runs\/(format|views|rules)|cluster\/inspect|sdk\/(interpreter|session))\//;
    const rule = ({ path, tree }: Source) => {
      if (!pure.test(path)) return [];
      const parsesTime = ({ parent }: ts.Node) =>
        /^(protocol|runs)\//.test(path) && parent.getText(tree) === "Date.parse";
      const isImpure = (node: ts.Node) =>
        (ts.isIdentifier(node) && banned.test(node.text) && !isMemberName(node) && !parsesTime(node)) ||
        (ts.isPropertyAccessExpression(node) && node.getText(tree) === "Math.random") ||
        ts.isAwaitExpression(node) ||
        node.kind === ts.SyntaxKind.AsyncKeyword;
      return nodesOf(tree)
        .filter(isImpure)
        .map((node) => `${path}:${lineOf(tree, node)} ${node.getText(tree)}`);
    };
    check(rule, { path: "raft/x.ts", text: `const t = Date.now();` });
    check(rule, { path: "raft/x.ts", text: `const r = Math.random();` });
    check(rule, { path: "select/x.ts", text: `async function f() {}` });
  });

  test("tests do not sleep", () => {
    const rule = ({ path, tree }: Source) => {
      if (!path.startsWith("test/") || mayPause.has(path)) return [];
      const sleeps = nodesOf(tree).filter((node) => ts.isCallExpression(node) && isSleep(node, tree));
      return sleeps.map((node) => `${path}:${lineOf(tree, node)} ${node.getText(tree)}`);
    };
    check(rule, { path: "test/x.test.ts", text: `await new Promise((done) => setTimeout(done, 1_000));` });
    check(rule, { path: "test/x.test.ts", text: `await pause(50);` });
  });

  test("no test is alone, or skipped except by test/needs.ts", () => {
    const rule = ({ path, tree }: Source) =>
      nodesOf(tree)
        .filter(
          (node) =>
            ts.isPropertyAccessExpression(node) &&
            /^(test|it|describe)\.(skip|skipIf|only|todo)$/.test(node.getText(tree)),
        )
        .map((node) => `${path}:${lineOf(tree, node)}`);
    check(rule, { path: "test/x.test.ts", text: `test.${"skip"}("a", () => {});` });
  });
});

test("code compares no cluster version with a number", () => {
  // Versions of states are compared with 0 only. The simulator's model is a second opinion, so it has its own numbers.
  const comparison = /^(.*version(Of|In)?(\(.*\))? ([<>]=?|[!=]==) [1-9]\d*|[1-9]\d* ([<>]=?|[!=]==) \S*version\S*)$/i;
  const rule = ({ path, tree }: Source) => {
    if (!/^(api|cluster|console|select|src)\//.test(path)) return [];
    return nodesOf(tree)
      .filter((node) => ts.isBinaryExpression(node) && comparison.test(node.getText(tree)))
      .map((node) => `${path}:${lineOf(tree, node)} ${node.getText(tree)}`);
  };
  check(rule, { path: "cluster/x.ts", text: `if (versionIn(store) > 1 || (await node.cluster()).version === 2) f();` });
});

test("only format.ts and stored.ts of runs/ know the layouts of a run, and tell the kind of an entry from its members", () => {
  // Operations have a `chan` too, and begun steps a `hidden`.
  const ofKinds = kindMembers.filter((member) => member !== "chan" && member !== "hidden");
  const ownMembers = [...ofKinds, "left", "last", "keyed", "kept", "told", "given", "refused", "wentOn"];
  const rule = ({ path, tree }: Source) => {
    if (!/^(api|console|protocol|runs|sdk|src)\//.test(path) || /^runs\/(format\/format|stored)\.ts$/.test(path))
      return [];
    const isMemberTest = (node: ts.Node) =>
      ts.isBinaryExpression(node) &&
      node.operatorToken.kind === ts.SyntaxKind.InKeyword &&
      ((ts.isStringLiteral(node.left) && ownMembers.includes(node.left.text)) ||
        /entry$/i.test(node.right.getText(tree)));
    const usesMember = (node: ts.Node) =>
      (ts.isPropertyAccessExpression(node) && /^(slct|did)$/.test(node.name.text)) ||
      (ts.isBindingElement(node) && node.name.getText(tree) === "slct");
    const writesLayout = (node: ts.Node) =>
      ts.isPropertyAssignment(node) && node.name.getText(tree) === "slct" && ts.isNumericLiteral(node.initializer);
    return nodesOf(tree)
      .filter((node) => isMemberTest(node) || usesMember(node) || writesLayout(node))
      .map((node) => `${path}:${lineOf(tree, node)} ${node.getText(tree)}`);
  };
  check(rule, { path: "runs/x.ts", text: `const isStep = "value" in entry;` });
  check(rule, { path: "runs/x.ts", text: `const isWait = "at" in one;` });
  check(rule, { path: "sdk/x.ts", text: `const isApart = data.slct === 2;` });
  check(rule, { path: "sdk/x.ts", text: `const data = { slct: 1 };` });
});

function readText(path: string): string {
  return readFileSync(join(root, path), "utf8");
}

function isTestOrConfig(path: string): boolean {
  return path.endsWith(".test.ts") || /\.config\.(ts|js)$/.test(basename(path));
}

/** A `describe` block is a chapter, not a function. */
function isMeasured(node: ts.Node): boolean {
  if (!ts.isFunctionLike(node) || !("body" in node)) return false;
  const { parent } = node;
  return !(ts.isCallExpression(parent) && /^describe\b/.test(parent.expression.getText()));
}

/** `x.process`, `{ process: … }` and the like name a member, not the global. */
function isMemberName(node: ts.Identifier): boolean {
  const { parent } = node;
  if (ts.isPropertyAccessExpression(parent)) return parent.name === node;
  return (
    (ts.isPropertySignature(parent) || ts.isPropertyAssignment(parent) || ts.isMethodDeclaration(parent)) &&
    parent.name === node
  );
}

function isSleep(call: ts.CallExpression, tree: ts.SourceFile): boolean {
  if (!/^(setTimeout|sleep|pause|delay|timers\.setTimeout|globalThis\.setTimeout)$/.test(call.expression.getText(tree)))
    return false;
  return call.arguments.some((argument) => ts.isNumericLiteral(argument) && Number(argument.text) >= sleepMsMin);
}
