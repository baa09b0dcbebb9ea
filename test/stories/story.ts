/**
 * The format of a story.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

export interface Story {
  readonly About: string;
  /** The story begins with a run of it. */
  readonly Workflow?: string;
  /** Default: the name of the story. */
  readonly Input?: unknown;
  /** The first value of `STORY_CODE`. Default `old`. */
  readonly Code?: string;
  readonly Do?: readonly Action[];
  /** How the run ends. Default `completed`. */
  readonly Status?: string;
  readonly Output?: unknown;
  /** Some fields of its error. */
  readonly Error?: object;
  /** The outputs of the runs that `Start` has started. */
  readonly Others?: Readonly<Record<string, unknown>>;
  /** The last of those ends at least so many ms after the first run has started. */
  readonly Apart?: number;
  /** All lines of the story's file. */
  readonly Effects?: readonly string[];
  /** The operations of the steps in its timeline, sorted. */
  readonly Steps?: readonly string[];
  /** The values of the stream `text` that are not superseded. */
  readonly Stream?: readonly unknown[];
}

export type Action = { readonly Value?: unknown } & (
  | /** Waits for this status. */ { readonly Until: string }
  | /** Waits for this line. */ { readonly Effect: string }
  | /** Waits until a list finds the run by this label. */ { readonly Label: string }
  | /** The run has this problem, whose message names a line of the program. */ { readonly Problem: string }
  | /** Creates the file `TAG.NAME`. */ { readonly Open: string }
  | /** Sends a signal. */ { readonly Tell: string }
  | /** Sends a request. */ { readonly Ask: string; readonly Answer?: unknown; readonly Refusal?: string }
  | /** Sends to the channel `TAG.NAME`. */ { readonly Send: string }
  | /** Expects `Value` from that channel. */ { readonly Receive: string }
  | { readonly Close: string }
  | /** Settles the promise whose ID is in this variable. */ { readonly Resolve: string }
  | /** Adds an event to this batch. */ { readonly Event: string }
  | /** Starts another run of the workflow, with this key. */ { readonly Start: string; readonly Input?: unknown }
  | { readonly Cancel: string }
  | { readonly Terminate: string }
  | /** These have the body of their route. */ { readonly Retry: object }
  | { readonly Reset: object }
  | { readonly Resume: object }
  | /** The story continues with the copy. */ { readonly Fork: object }
  | /** `kill -9`, and a new start. */ { readonly Kill: "worker" }
  | { readonly Stop: "worker" }
  | /** Starts the program again with this `STORY_CODE`. `reference` starts program.ts. */ { readonly Deploy: string }
);

export function readStories(): [name: string, story: Story][] {
  const read = (file: string) => JSON.parse(readFileSync(join(import.meta.dirname, file), "utf8")) as Story;
  const files = readdirSync(import.meta.dirname).filter((file) => file.endsWith(".json"));
  return files.map((file) => [file.replace(".json", ""), read(file)]);
}

/** Whether it cannot share its program with other stories. */
export function needsOwnProgram({ Code, Do = [] }: Story): boolean {
  return Code !== undefined || Do.some((action) => "Kill" in action || "Stop" in action || "Deploy" in action);
}
