/**
 * The host of sessions as `api/` sees it: bytes go in and out. The protocol: docs/api/sessions.md. Production: src/host/thread.ts.
 */

export interface SessionHost {
  /**
   * Resolves with the name of the new session, which is the ID of the host, a dot and a random part.
   * @throws HttpRefusal
   */
  open(opener: Opener, body: Uint8Array, outlet: Outlet): Promise<string>;
  /** Resolves when the host has taken the messages. @throws HttpRefusal */
  post(session: string, token: string | undefined, body: Uint8Array): Promise<void>;
  /** Like `post`, but the caller learns nothing, which saves it a wake-up. An error ends the session. */
  pass(session: string, token: string | undefined, body: Uint8Array): void;
  /** Does nothing if the session has ended. */
  close(session: string, end: End): void;
}

export interface Opener {
  readonly worker: string;
  /** The token with which the host makes the requests of this session. */
  readonly token: string | undefined;
}

/** The response of a session. */
export interface Outlet {
  /** Resolves when the lines are flushed or lost. */
  write(lines: string): Promise<void>;
  end(): void;
}

/** Why a session ends, for its last line and the log. */
export interface End {
  readonly code: string;
  readonly reason: string;
}

export function endOf(error: unknown): End {
  const { code = "internal", message } = error as { code?: string; message: string };
  return { code, reason: message };
}
