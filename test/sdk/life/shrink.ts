/**
 * Makes a failing story short: it drops actions, and then parts of the setting, while the same rule stays broken.
 */
import { replay, type Outcome } from "./play.js";
import { limitsOf, workflowNames, type Setting, type Story } from "./story.js";

export async function shrink(failed: Outcome): Promise<Outcome> {
  let best = failed;
  const keepsFailing = async (story: Story) => {
    const outcome = await replay(story).catch(() => undefined);
    if (outcome === undefined || outcome.violation?.rule !== failed.violation?.rule) return false;
    best = outcome;
    return true;
  };
  const dropActions = async (size: number) => {
    for (let end = best.story.actions.length; end > 0; end -= size) {
      const { setting, actions } = best.story;
      const kept = actions.filter((_, at) => at < end - size || at >= end);
      if (kept.length < actions.length) await keepsFailing({ setting, actions: kept });
    }
  };

  for (let size = Math.ceil(failed.story.actions.length / 3); size > 1; size = Math.ceil(size / 2))
    await dropActions(size);
  for (let before: Outcome | undefined; before !== best;) {
    before = best;
    await dropActions(1);
    for (const setting of simplerSettings(best.story.setting))
      if (await keepsFailing({ setting, actions: best.story.actions })) break;
  }
  return best;
}

function* simplerSettings(setting: Setting): Iterable<Setting> {
  const { definitions } = setting;
  for (const name of workflowNames) {
    const { [name]: definition, ...others } = definitions;
    if (definition === undefined) continue;
    yield { ...setting, definitions: others };
    for (const at of limitsOf(setting, name).keys()) {
      const limits = limitsOf(setting, name).toSpliced(at, 1);
      yield { ...setting, definitions: { ...others, [name]: { ...definition, limits } } };
    }
  }
  if (setting.hasCodec) yield { ...setting, hasCodec: false };
}
