/**
 * The vocabulary of the project: the words that names, comments, messages and tests must not use, and what they say instead.
 *
 * Routes, exports, stored members, metrics, log fields and stored error texts keep their released names. The files in
 * released-words/ list them, one on each line.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { listFiles, root } from "./sources.js";

interface OldWord {
  /** It is matched against a line in lower case, in which the parts of names are separate words. */
  readonly word: RegExp;
  readonly say: string;
  /** The word has its old meaning only in these files. Default: in all. */
  readonly within?: RegExp;
  /** In these files the word has another meaning, which is right. */
  readonly except?: RegExp;
  /** In these phrases the word has another meaning, which is right. */
  readonly unless?: RegExp;
}

const aboutRuns = /^(protocol|runs|select|sdk|api|console|src\/(testing|host\/worker)|test\/(sdk|runs|select))\//;
/** A model answers a user, a worker answers its host, and the interpreter answers an operation. None of that is HTTP. */
const otherAnswers =
  /\/ai[/._-]|chat|agent|^raft|^sdk\/(interpreter|workflow)\/|^src\/host\/worker\/|^python\/(slct\/(_workflows\/|openai)|tests\/test_workflow)|^tools\/ledger\/python\/|^test\/(raft|host|sdk\/(interpreter|workflow|features|life|examples))\//;

const oldWords: readonly OldWord[] = [
  { word: /\bhand(ed|s|ing)?( it| them)?[ -]?outs?\b/, say: "delivery, deliver" },
  { word: /\bput(s|ting)?( it| them)?[ -]?backs?\b/, say: "commit" },
  { word: /\b(gives?|given|giving|gave)( it| them)? back\b/, say: "release, or return" },
  { word: /\bpuls(e|es|ed|ing)\b/, say: "worker heartbeat" },
  { word: /\bcircles?\b/, say: "deadlock, or cycle", unless: /<circle/g },
  {
    word: /\bletters?\b/,
    say: "signal",
    within: aboutRuns,
    unless: /(capital|small|ascii|first|one|case|drive|dead) letters?|letters?(,| and| or) (a )?digits?/g,
  },
  {
    word: /\b(undo|undos|undoes|undoing|undone|undid)\b/,
    say: "compensate",
    within: /^(protocol|runs|sdk|api|console|src|python|tools\/ledger|test\/(sdk|runs|ledger))\//,
  },
  { word: /\banswer(s|ed|ing)?\b/, say: "response, respond; a run's request has a reply", except: otherAnswers },
  {
    word: /\bprocess(es)?\b(?!\??\.\w)/,
    say: "workflow, or run",
    within: aboutRuns,
    unless:
      /(this|same|own|child|system|worker|worker's|node's|node\.js|in)[ -]process(es)?|node:process|\{ process\??[:, ]/g,
  },
  {
    word: /\bthreads?\b/,
    say: "branch",
    within: aboutRuns,
    unless: /(worker|main|second|own|host's|heartbeat) threads?/g,
  },
  {
    word: /\b(holds?|held|holding|loses?|lost|extends?) (a|its|the|their) locks?\b|\block (expires|has expired|ends|has ended)\b/,
    say: "lease. A lock is only the token of a lease",
    within: aboutRuns,
  },
];

/** The files that must use the vocabulary. Programs of earlier releases, and tests of their names, keep the old words. */
export function checkedFiles(): string[] {
  const exempt =
    /^(docs|examples|test\/(released|sdk\/programs|scenarios|tidy)|tools\/released)\/|^[^/]+$|\/words\.test\.ts$/;
  return listFiles("*.ts", "*.tsx", "*.py", "*README.md").filter((path) => !exempt.test(path));
}

const releasedNames = listFiles("test/tidy/released-words")
  .flatMap((path) => readFileSync(join(root, path), "utf8").split("\n"))
  .filter((line) => line.trim() !== "" && !line.startsWith("#"))
  .sort((a, b) => b.length - a.length)
  .map((name) =>
    name
      .replace(/[^\w\s]/g, "\\$&")
      .replace(/^\w/, "\\b$&")
      .replace(/\w$/, "$&\\b"),
  );
const released = new RegExp(releasedNames.join("|"), "g");

/** @returns a line for each old word of the text, with its place and its replacement */
export function oldWordsIn(path: string, text: string): string[] {
  const rules = oldWords.filter(({ within, except }) => (within?.test(path) ?? true) && !except?.test(path));
  const lines = text.replace(released, "…").split("\n").map(asWords);
  return lines.flatMap((line, index) =>
    rules.flatMap(({ word, say, unless }) => {
      const found = word.exec(unless ? line.replace(unless, "…") : line);
      return found ? [`${path}:${index + 1} "${found[0]}": say ${say}`] : [];
    }),
  );
}

/** `handOutOf` and `hand_out_of` become `hand out of`. */
function asWords(line: string): string {
  return line
    .replace(/([a-z\d])([A-Z])/g, "$1 $2")
    .replaceAll("_", " ")
    .toLowerCase();
}
