/**
 * The clock of the measured nodes, whose speed the benchmark sets. A node that is started with {@link Clock.launch} loads this
 * file before its program, and follows the line in a file.
 */
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

interface Line {
  readonly realMs: number;
  readonly clockMs: number;
  readonly speed: number;
}

const fileVariable = "BENCH_CLOCK";
const monotonicVariable = "BENCH_CLOCK_MONOTONIC";
const readEveryMs = 10;
const monotonicMs = performance.now.bind(performance);
const { timeOrigin } = performance;
const realMs = () => timeOrigin + monotonicMs();
const timeOn = (line: Line, atMs: number) => line.clockMs + (atMs - line.realMs) * line.speed;

export class Clock {
  readonly #file: string;
  #line: Line;

  constructor(file: string, clockMs: number) {
    this.#file = file;
    this.#line = { realMs: realMs(), clockMs, speed: 1 };
    this.set(1);
  }

  get nowMs(): number {
    return timeOn(this.#line, realMs());
  }

  /** Members compare the wall clocks of the others with their own monotonic clock, so in a cluster that one follows too. */
  launch(nodes: number): { readonly flags: readonly string[]; readonly env: Readonly<Record<string, string>> } {
    const env = { [fileVariable]: this.#file, ...(nodes > 1 && { [monotonicVariable]: "1" }) };
    return { flags: ["--import", fileURLToPath(import.meta.url)], env };
  }

  set(speed: number, clockMs = this.nowMs): void {
    this.#line = { realMs: realMs(), clockMs, speed };
    writeFileSync(`${this.#file}.new`, JSON.stringify(this.#line));
    renameSync(`${this.#file}.new`, this.#file);
  }
}

function follow(file: string): void {
  const read = () => JSON.parse(readFileSync(file, "utf8")) as Line;
  let line = read();
  let readMs = realMs();
  let lastMs = 0;
  const nowMs = () => {
    const atMs = realMs();
    if (atMs - readMs > readEveryMs) {
      line = read();
      readMs = atMs;
    }
    lastMs = Math.max(lastMs, timeOn(line, atMs));
    return lastMs;
  };
  const beganMs = nowMs();
  Date.now = () => Math.floor(nowMs());
  if (process.env[monotonicVariable] !== undefined) performance.now = () => nowMs() - beganMs;
}

const followed = process.env[fileVariable];
if (followed !== undefined) follow(followed);
