/**
 * `slct run check`: prints what `check` of the SDK finds for the workflows of a module.
 */
import { Console } from "node:console";
import type { Command } from "@commander-js/extra-typings";
import type { CheckOptions, CheckReport } from "../../../../sdk/sdk.ts";
import { key, whole } from "../../input/arguments.ts";
import { loadCodecs } from "../../input/codecs.ts";
import { noteOf } from "../../errors.ts";
import type { Output } from "../../output/output.ts";
import { checkPython } from "../../runs/python-check.ts";
import { act } from "../../shell.ts";
import { visible } from "../../output/text.ts";
import { loadWorkflows } from "../../input/workflows-file.ts";

/** How often the progress is shown. A terminal has one line for it, and a log gets a new one each time. */
const progressMs = { terminal: 200, log: 5000 };
/** The module may have opened connections, which would keep the command alive. */
const exitMs = 200;
const clearLine = "\r\u001b[K";
const styles = { breaks: "red", warn: "bold", keep: "bold", remove: "green" } as const;

const typeScriptWords = "migrate: true, and mark each change with p.since";
const pythonWords = "migrate=True, and mark each change with slct.since";

export function addCheck(run: Command): void {
  const names = (name: string, earlier: string[] | undefined) => [...(earlier ?? []), key(name)];
  run
    .command("check <file>")
    .description("replay the open runs with the workflows that a module exports. The exit code is 1 if one would break")
    .option("--type <name>", "only runs of this workflow; can be repeated", names)
    .option("--ignore <name>", "leave out a workflow that other workers run; can be repeated", names)
    .option(
      "--samples <n>",
      "how many completed runs to replay for each version that has open runs (default: 100)",
      whole(0),
    )
    .option(
      "--python <program>",
      "the interpreter for a file that ends with .py (default: the wheel's, or python3; on Windows: python)",
    )
    .action(
      act(async ({ client, clientToPass, out, signal }, file, { type: types, python, ...flags }, command) => {
        const options = { ...flags, ...(types && { types }), client, signal };
        if (file.endsWith(".py")) {
          const report = await checkPython(file, {
            ...options,
            client: await clientToPass(),
            ...(python && { python }),
          });
          return typeof report === "number" ? report : print(report, out, pythonWords);
        }
        // What the code logs must not mix with the report.
        globalThis.console = new Console(process.stderr);
        try {
          const { check, code } = await loadWorkflows(file);
          const codec = await loadCodecs((command.optsWithGlobals() as { codec?: string }).codec);
          const given = { ...code, ...options, ...(codec.length > 0 && { codec }) };
          return await print(await withProgress((onProgress) => check({ ...given, onProgress })), out, typeScriptWords);
        } finally {
          setTimeout(() => process.exit(), exitMs).unref();
        }
      }),
    );
}

/** @returns the exit code */
async function print(report: CheckReport, out: Output, words: string): Promise<number> {
  await (out.format === "json" ? out.json(report) : out.write(textOf(report, out)));
  for (const advice of adviceFor(report, words)) out.warn(noteOf(advice));
  return report.ok ? 0 : 1;
}

async function withProgress<T>(work: (onProgress: NonNullable<CheckOptions["onProgress"]>) => Promise<T>): Promise<T> {
  const { stderr } = process;
  let shownMs = performance.now();
  try {
    return await work(({ open, skipped, completed, failed, total }) => {
      if (performance.now() - shownMs < progressMs[stderr.isTTY ? "terminal" : "log"]) return;
      shownMs = performance.now();
      const ended = completed + failed > 0 ? `, and ${completed + failed} that have ended` : "";
      const text = `checked ${open + skipped} of about ${total} open runs${ended}`;
      stderr.write(stderr.isTTY ? clearLine + text : noteOf(text));
    });
  } finally {
    if (stderr.isTTY) stderr.write(clearLine);
  }
}

function textOf({ ok, findings, checked }: CheckReport, out: Output): string {
  if (out.format === "name") {
    const ids = findings.flatMap(({ verdict, runs }) => (verdict === "breaks" ? runs : []));
    return ids.map((id) => `${out.plain(id)}\n`).join("");
  }
  const lines = findings.map(
    ({ verdict, message }) => `${out.styled(styles[verdict], verdict.toUpperCase().padEnd(7))} ${visible(message)}\n`,
  );
  const { open, completed, failed, skipped } = checked;
  const others = skipped > 0 ? `, and skipped ${skipped}` : "";
  const result = ok ? "The code fits the open runs." : "Do not deploy this code.";
  return `${lines.join("")}Checked ${open} open, ${completed} completed and ${failed} failed runs${others}. ${result}\n`;
}

function* adviceFor({ findings, checked }: CheckReport, words: string): Iterable<string> {
  const codes = new Set(findings.flatMap(({ verdict, code }) => (verdict === "breaks" ? code : [])));
  if (codes.has("mismatch") || codes.has("ends")) yield `Give changed code a higher version with ${words}.`;
  if (codes.has("no_workflow")) yield "Leave out a workflow that other workers run: --ignore NAME";
  if (codes.has("unreadable")) yield "Give the codec of the workers: --codec FILE, or export it as codec.";
  if (checked.open === 0) yield "No open run was checked. If you expect some, look at --endpoints and --namespace.";
}
