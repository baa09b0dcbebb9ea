/**
 * Reads the frames of the user's code from a stack, and writes errors with them.
 *
 * This file may read source maps from the disk, so the pure parts of the SDK get such errors from their drivers.
 */
import type { WrittenError } from "../../runs/format/run.ts";
import type { Trace } from "../../runs/format/values/trace.ts";
import { hideSecrets, isOwnClass, receivedTrace, writeError } from "./errors.ts";
import { originOf, pathOf, type Position } from "./source-maps.ts";

interface Frame extends Position {
  /** The function, if it has a name. */
  readonly name: string | undefined;
}

/** Only this many lines of a stack are read. */
const linesMax = 100;
/** A longer line is skipped. It has code in it, as the line of a `data:` URL does. */
const lineLengthMax = 1000;

/** As {@link writeError}, with the class and the frames of the error and of its causes. Never throws. */
export function writeThrown(thrown: unknown): WrittenError {
  // A getter may throw, and so may the program's `Error.prepareStackTrace`.
  const traced = () => writeError(thrown, (error) => receivedTrace(error) ?? traceOf(error));
  for (const write of [traced, () => writeError(thrown)]) {
    try {
      return write();
    } catch {
      continue;
    }
  }
  return { message: "an error that cannot be read" };
}

/** Code can throw anything, such as an object whose getters throw. This gives a value that the SDK can look at. */
export function readable(thrown: unknown): unknown {
  try {
    const { stack, name, errors } = Object(thrown) as Partial<AggregateError>;
    writeError({ message: `${String(name)} ${String(stack)}`, cause: thrown, errors });
    return thrown;
  } catch {
    return new Error("an error that cannot be read");
  }
}

function traceOf(error: object): Trace {
  const { name, message, stack } = error as { readonly [Field in "name" | "message" | "stack"]?: unknown };
  if (typeof stack !== "string") return {};
  // The message may have lines that look like frames, and those may have any data.
  const messageAt = typeof message === "string" && message.includes("\n") ? stack.indexOf(message) : -1;
  const frames = framesOf(messageAt < 0 ? stack : stack.slice(messageAt + (message as string).length));
  // The first frame stays even if it is in a library, because that line tells what the user's code has asked of the
  // library.
  const kept = frames.filter(({ file }, at) => at === 0 || !isLibrary(file));
  // A subclass may inherit its name, and a minifier renames classes.
  const named = typeof name === "string" && name !== "Error" && name !== "Failure" ? name : error.constructor?.name;
  return { ...(!isOwnClass(error) && named !== "Error" && { class: named }), frames: kept.map(frameText) };
}

/** The first line of the user's code in a stack: `order.ts:41`. */
export function lineIn(stack = ""): string | undefined {
  const frame = framesOf(stack).find(({ file }) => !isLibrary(file));
  return frame && `${frame.file.split(/[\\/]/).at(-1)}:${frame.line}`;
}

/** The frames of a stack, without those of the SDK and of the runtime. */
function framesOf(stack: string): Frame[] {
  const isKept = ({ file }: Frame) => !isOwnFile(file) && !/^(node:|data:|native)|<anonymous>/.test(file);
  return parsed(stack)
    .filter(isKept)
    .map((frame) => (isLibrary(frame.file) ? frame : { ...frame, ...originOf(frame) }))
    .filter(isKept);
}

/** V8 writes `at name (file:1:2)` or `at file:1:2`. Other engines write `name@file:1:2`, and no message. */
function parsed(stack: string): Frame[] {
  const form = /^\s+at /m.test(stack)
    ? /^\s+at (?:async )?(?:(.+?) \()?(.+):(\d+):(\d+)\)?$/
    : /^([^\s@]*)@(\S+):(\d+):(\d+)$/;
  return stack.split("\n", linesMax).flatMap((text) => {
    const [, name, file, line, column] = (text.length <= lineLengthMax && form.exec(text)) || [];
    return file === undefined ? [] : { name, file: pathOf(file), line: Number(line), column: Number(column) };
  });
}

/**
 * Writes a frame as `total (src/invoice.ts:41:7)`. A path within the working directory becomes relative. A query is
 * removed, because it may have a secret.
 */
function frameText({ name, file, line, column }: Frame): string {
  const folder = workingFolder();
  const path = folder !== undefined && file.startsWith(folder) ? file.slice(folder.length) : file;
  const position = `${path.replace(/\?.*/, "")}:${line}:${column}`;
  // V8 adds how the SDK has called the function: `Object.charge [as run]`. For one without a name it guesses: `p.step.retry.first`.
  const own = name?.replace(/^Object\.| \[as .*\]$/g, "");
  return hideSecrets(own && !/<anonymous>|\..*\./.test(own) ? `${own} (${position})` : position);
}

function workingFolder(): string | undefined {
  try {
    return process.cwd().replace(/[\\/]?$/, process.platform === "win32" ? "\\" : "/");
  } catch {
    // The runtime has no working directory, or that directory was deleted.
    return undefined;
  }
}

/** The workflows of `slct dev --demo` are in the installed package, but stand for the user's code. */
const demoFile = /[\\/]slct[\\/](dist[\\/])?src[\\/]cli[\\/]local[\\/]shop\.[jt]s$/;

export function isLibrary(file: string): boolean {
  return /[\\/]node_modules[\\/]/.test(file) && !demoFile.test(file);
}

const ownStack = new Error().stack ?? "";
/** The folder of the package. Null in a bundle without a source map, where nothing tells the SDK from the user's code. */
let ownRoot: string | null | undefined;

/** The folder of the package, with a separator at its end. */
function packageFolder(): string | null {
  return (ownRoot ??= rootOf(parsed(ownStack)[0]));
}

/** Whether a path, or a line of a stack, names a file of the SDK: a source, or one of its two builds. */
export function isOwnFile(text: string): boolean {
  const root = packageFolder();
  const at = root === null ? -1 : text.indexOf(root);
  const rest = at < 0 ? "" : text.slice(at + (root ?? "").length);
  return /^(dist[\\/](commonjs[\\/])?)?(sdk|runs|protocol|src[\\/](testing|host[\\/]worker))[\\/]/.test(rest);
}

/** @param frame one of this module: its source, its own file in a build, or its bundle */
function rootOf(frame: Frame | undefined): string | null {
  const form =
    /^(.*?[\\/])((dist[\\/](commonjs[\\/])?)?sdk[\\/]values[\\/]frames\.\w+|dist[\\/]sdk[\\/]bundles[\\/]\w+\.js)$/;
  return (frame && (form.exec(frame.file) ?? form.exec(originOf(frame).file)))?.[1] ?? null;
}
