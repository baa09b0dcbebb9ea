/** Undoes a fault. */
export type Undo = () => Promise<void>;

/** Runs all in the given order, even if one fails. @throws the first error */
export function undoAll(undos: readonly Undo[]): Undo {
  return async () => {
    const errors: unknown[] = [];
    for (const undo of undos) await undo().catch((error: unknown) => errors.push(error));
    if (errors.length > 0) throw errors[0];
  };
}
