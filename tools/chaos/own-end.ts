/** The end of a node's process that the run did not cause by a signal. */
export interface OwnEnd {
  readonly id: string;
  readonly how: string;
  /** The last line of its log. */
  readonly said: string;
}

/** Whether the node had a reason to end: its removal, a failpoint, or a failure of its storage. */
export function hadReason({ how, said }: OwnEnd): boolean {
  if (how === "exit code 0" || how === "signal SIGKILL") return true;
  return /failpoint [a-z]+\.|"type":"StorageError"/.test(said);
}

/** Whether the node found damaged records. After a restart it copies them from the other nodes. */
export function foundDamage({ said }: OwnEnd): boolean {
  return /"type":"StorageError","message":"the store is damaged/.test(said);
}
