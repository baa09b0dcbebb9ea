/**
 * What a page knows of one chat on its server. With that it says which turn it has seen last, and which messages its user
 * has removed. No I/O. It runs in a browser.
 */
import type { UIMessage } from "ai";
import { answerId, isAnswerId, noTurn, seenMax, turnOfAnswer, type Ask, type ChatOut } from "./posts.ts";

export class PageState {
  /** The turns that may be the last one, with the newest first. Undefined until the server has named one. */
  #seen: readonly string[] | undefined;
  /** The messages that the page has shown, and those that it has only loaded. */
  #shown: ReadonlySet<string> = new Set();
  #loaded: readonly string[] = [];
  /**
   * `#cut` is the last turn, until the page has read its answer. `#question` is the ID of the message that this page
   * has sent in that turn.
   */
  #cut: string | undefined;
  #question: string | undefined;

  /** The name of the last turn. It is null if the chat has none, and undefined if that is not known. */
  get lastTurn(): string | null | undefined {
    return this.#seen && (this.#seen[0] || null);
  }

  /** @param isForPage the application gets the messages */
  onLoad({ turn, messages }: ChatOut, isForPage: boolean): void {
    this.#seen = [turn ?? noTurn];
    if (!isForPage) return;
    this.#shown = new Set();
    this.#loaded = messages.map(({ id }) => id);
  }

  /** The page has begun to show the answer of this turn. */
  onAnswer(turn: string): void {
    this.#cut = turn;
    this.#shown = new Set([...this.#shown, answerId(turn)]);
  }

  /** The page has read that answer to its end, or to its requests for approval. */
  onEnd(turn: string): void {
    if (this.#cut === turn) this.#cut = undefined;
  }

  /**
   * The turn before the new message, if the page may lack something of its answer and the user has not removed that.
   * @param messages the messages of the page, with the new one at their end
   */
  behindIn(messages: readonly UIMessage[]): string | undefined {
    const last = messages.findLast(({ role }) => role === "assistant");
    if (last !== undefined && (isUnfinished(last) || last.id === answerId(this.#cut ?? "")))
      return turnOfAnswer(last.id);
    const lacksAnswer = this.#cut !== undefined && !this.#shown.has(answerId(this.#cut));
    return lacksAnswer && messages.at(-2)?.id === this.#question ? this.#cut : undefined;
  }

  /** @param messages the messages of the page, with the new one at their end */
  claimsOf(messages: readonly UIMessage[]): Pick<Ask, "seen" | "removed"> {
    const ids = new Set(messages.map(({ id }) => id));
    // An application may show only the end of a long chat.
    const first = this.#loaded.findIndex((id) => ids.has(id));
    const known = new Set([...this.#loaded.slice(Math.max(first, 0)), ...this.#shown]);
    const removed = [...known].filter((id) => !ids.has(id));
    // A page that shows no earlier message need not know that its chat has expired.
    const seen = this.#seen && messages.length === 1 ? [...this.#seen.slice(1 - seenMax), noTurn] : this.#seen;
    return { seen: seen ?? lastAnswerIn(messages), ...(removed.length > 0 && { removed }) };
  }

  /** The server has started the turn. */
  onStarted(turn: string, messages: readonly UIMessage[]): void {
    this.#seen = [turn];
    this.#cut = turn;
    this.#question = messages.at(-1)?.id;
    this.#shown = new Set(messages.map(({ id }) => id));
    this.#loaded = [];
  }

  /** The server has not responded, so it may have started the turn. */
  onUnknown({ turn, seen, message }: Ask): void {
    this.#seen = seen && [...[turn, ...seen.slice(0, -1)].slice(0, seenMax - 1), ...seen.slice(-1)];
    this.#shown = new Set([...this.#shown, message.id]);
  }
}

/**
 * Guesses the last turn for a page whose messages come from elsewhere, such as its server's HTML. A later question may
 * have started a turn.
 */
function lastAnswerIn(messages: readonly UIMessage[]): string[] | undefined {
  const before = messages.at(-2);
  return before !== undefined && isAnswerId(before.id) ? [turnOfAnswer(before.id), noTurn] : undefined;
}

/** Whether the page shows something of this answer as under way. */
function isUnfinished({ id, parts }: UIMessage): boolean {
  const isOpen = (part: UIMessage["parts"][number]) =>
    "state" in part && part.state !== undefined && part.state !== "done" && !part.state.startsWith("output-");
  return isAnswerId(id) && parts.some(isOpen);
}
