/**
 * Uses files now, and again whenever they change. A bad file leaves the last good one in use.
 */
import { readFileSync } from "node:fs";
import type { Logger } from "pino";
import { hangCode, SideProcess } from "../../cluster/side-process.ts";
import { StartError } from "../../cluster/start.ts";
import type { Reader, Reading } from "./files.ts";

/** How often the files are read. Secrets of Kubernetes change through links, which no event reports. */
const everyMs = 1000;
/** How long the verdict on an unchanged text holds: a certificate begins and ends by the clock. */
const verdictMs = 10_000;
/** A read that takes longer counts as hanging. */
const readSecondsMax = 10;

export class FollowedFiles {
  readonly #logger: Pick<Logger, "info" | "error">;
  /** The files may be on a network file system. */
  readonly #side = new SideProcess({ title: "slct: files", threads: 4 });
  /** The problems of the followed files, by the flag that names each file. */
  readonly #problems = new Map<string, { readonly verdict: string; readonly reasons: string }>();

  constructor(logger: Pick<Logger, "info" | "error">) {
    this.#logger = logger;
  }

  /** Which files are wrong now; undefined if none is. The reasons are only in the log, because they can quote names. */
  get problem(): string | undefined {
    const verdicts = [...this.#problems.values()].map(({ verdict }) => verdict);
    return verdicts.length === 0 ? undefined : `${verdicts.join("; ")}. The log of the node and slct check say why`;
  }

  /**
   * @param flag for messages
   * @throws StartError if a file cannot be read or used
   */
  follow<T>(flag: string, files: readonly string[], reader: Reader<T>, use: (value: T) => void): void {
    const start = this.#start(flag, files, reader);
    use(start.reading.value);
    this.#report(flag, start.reading.problems);
    let used = start.texts.join("\0");
    let judged = start.texts.join("\0");
    let judgedMs = performance.now();
    const again = (texts: readonly string[]): void => {
      const text = texts.join("\0");
      if (text === judged && performance.now() - judgedMs < verdictMs) return;
      judged = text;
      judgedMs = performance.now();
      const { value, problems, isUseless } = reader(texts, Date.now());
      if (text !== used) {
        if (isUseless) throw new Error(problems.join("\n"));
        use(value);
        used = text;
        this.#logger.info({ event: "file", flag }, `--${flag} was read again`);
      }
      this.#report(flag, problems);
    };
    const look = async (): Promise<void> => {
      try {
        again(await Promise.all(files.map((file) => this.#read(file))));
      } catch (error) {
        judgedMs = -Infinity;
        const { code, message } = error as NodeJS.ErrnoException;
        const what = code === hangCode ? "cannot be read, because a file system hangs" : "is wrong";
        this.#report(flag, [message], `${what}, so everything stays as it was`);
      }
      setTimeout(() => void look(), everyMs).unref();
    };
    setTimeout(() => void look(), everyMs).unref();
  }

  #read(file: string): Promise<string> {
    return this.#side.call("readFile", [file, "utf8"], readSecondsMax) as Promise<string>;
  }

  #start<T>(flag: string, files: readonly string[], reader: Reader<T>): { texts: string[]; reading: Reading<T> } {
    try {
      const texts = files.map((file) => readFileSync(file, "utf8"));
      return { texts, reading: reader(texts, Date.now()) };
    } catch (error) {
      // A peer key may have been given in place of its file.
      throw new StartError(
        `--${flag} ${files[0]}: ${(error as Error).message}`.replace(/(?<![/\\])\b[0-9a-f]{64,}/gi, "…"),
      );
    }
  }

  /** Logs each problem once. */
  #report(flag: string, problems: readonly string[], what = "is in use, but has a mistake"): void {
    if (problems.length === 0) return void this.#problems.delete(flag);
    const verdict = `--${flag} ${what}`;
    const reasons = problems.join("; ").replaceAll("\n", "; ");
    if (this.#problems.get(flag)?.reasons !== reasons)
      this.#logger.error({ event: "file", flag }, `${verdict}: ${reasons}`);
    this.#problems.set(flag, { verdict, reasons });
  }
}
