/**
 * Replays the code until it is clear which recorded changes of `p.vars` it makes itself: see interpreter/vars-of-code.ts.
 */
import type { RunningData } from "../../runs/format/run.js";
import {
  dataWithGuess,
  isRightGuess,
  varGuesses,
  varsToGuess,
  warnOfGuesses,
  type Run,
  type VarGuess,
} from "../interpreter/for-code.js";

interface Replayed {
  readonly run: Run;
  close(): void;
}

type Replay<R> = (data: RunningData) => Promise<R>;

/** @returns the best replay, which is `first` for unchanged code. All others are closed */
export async function withRightVars<R extends Replayed>(first: R, replay: Replay<R>): Promise<R> {
  let best = first;
  if (first.run.code.stepVars.recorded.size === 0) return first;
  for (const guess of varGuesses) best = await withGuess(best, guess, varsToGuess(best.run, guess), replay);
  warnOfGuesses(best.run, first.run);
  return best;
}

/** If the guess is right only for some of the variables, the next replay follows it only for those. */
async function withGuess<R extends Replayed>(
  earlier: R,
  guess: VarGuess,
  names: readonly string[],
  replay: Replay<R>,
): Promise<R> {
  if (names.length === 0) return earlier;
  const guessed = await replay(dataWithGuess(earlier.run, guess, names));
  const right = names.filter((name) => isRightGuess(guessed.run, earlier.run, guess, name));
  const isRight = right.length === names.length;
  (isRight ? earlier : guessed).close();
  return isRight ? guessed : withGuess(earlier, guess, right, replay);
}
