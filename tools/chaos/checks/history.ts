/**
 * All requests of the clients of a run, with monotonic times, for the checkers and the report.
 *
 * A request ends as `ok` (done, or refused by a decision of the log), `fail` (certainly not done) or `info` (unknown).
 * An unknown one may take effect at any later time, so its return is at infinity. Source: the histories of Jepsen.
 */
import { performance } from "node:perf_hooks";

export type End = "ok" | "fail" | "info";

export interface Operation {
  readonly client: string;
  /** Method and route. */
  readonly name: string;
  readonly invokedMs: number;
  returnedMs: number;
  end: End;
  /** The `Slct-Index` of the response, if the log decided it. */
  index?: number;
  /** Whether the request writes an entry to the log. */
  readonly writes: boolean;
}

export class History {
  readonly operations: Operation[] = [];

  begin(client: string, name: string, writes: boolean): (end: End, index?: number) => void {
    const operation: Operation = {
      ...{ client, name, writes, invokedMs: performance.now() },
      ...{ returnedMs: Infinity, end: "info" },
    };
    this.operations.push(operation);
    let open = false;
    return (end, index) => {
      // If an earlier try had no response, it may still take effect, even when a later try certainly failed.
      open ||= end === "info";
      operation.end = end === "fail" && open ? "info" : end;
      operation.returnedMs = operation.end === "info" ? Infinity : performance.now();
      if (index !== undefined) operation.index = index;
    };
  }

  count(end: End): number {
    return this.operations.reduce((sum, one) => sum + (one.end === end ? 1 : 0), 0);
  }
}
