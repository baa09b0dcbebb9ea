/**
 * What the thread of a host and the main thread say to each other. Only the former parses bodies and lines.
 */
import type { End, Opener } from "../../api/sessions/host.ts";
import type { ErrorCode } from "../../protocol/errors.ts";

export interface HostLimits {
  /** The heap of the thread. */
  readonly memoryBytes: number;
  readonly sessionsMax: number;
  readonly bodyBytesMax: number;
}

/** The `workerData` of the thread. */
export interface ThreadSettings extends HostLimits {
  readonly id: string;
  readonly endpoints: readonly string[];
}

/** `call` pairs a question with its response. That of an `open` also names the outlet of the session. */
export type ToThread =
  | { readonly kind: "open"; readonly call: number; readonly opener: Opener; readonly body: Uint8Array }
  | {
      readonly kind: "post";
      readonly call: number;
      readonly session: string;
      readonly token: string | undefined;
      readonly body: Uint8Array;
    }
  | { readonly kind: "pass"; readonly session: string; readonly token: string | undefined; readonly body: Uint8Array }
  | { readonly kind: "close"; readonly session: string; readonly end: End }
  | { readonly kind: "flushed"; readonly outlet: number };

export type FromThread =
  | { readonly kind: "opened"; readonly call: number; readonly session: string }
  | { readonly kind: "taken"; readonly call: number }
  | {
      readonly kind: "refused";
      readonly call: number;
      readonly status: number;
      readonly code: ErrorCode;
      readonly message: string;
    }
  | { readonly kind: "write"; readonly outlet: number; readonly lines: string; readonly needsFlushed: boolean }
  | { readonly kind: "end"; readonly outlet: number }
  | { readonly kind: "ended"; readonly end: SessionEnd }
  | { readonly kind: "counts"; readonly counts: Counts };

export interface SessionEnd extends End {
  readonly worker: string;
}

export interface Counts {
  readonly sessions: number;
  readonly executions: number;
  readonly heldBytes: number;
  readonly heapBytes: number;
}

/** The thread sends its counts this often, which also shows that it runs. */
export const beatMs = 500;
