/** What a person can do to schedules. */
import { prefixOf, scheduleName } from "../../protocol/names.ts";
import { skippedText } from "../../runs/views/change-text.ts";
import type { Client } from "../../sdk/client.ts";
import { schedules } from "../../sdk/schedules.ts";
import type { Sending } from "../data/change.ts";
import { inNamespace } from "../data/session.ts";
import { changeAtOnce } from "./change.tsx";

const titles = { trigger: "Run", pause: "Pause", resume: "Resume" };

/** @param globalId the ID of the schedule's state */
export function changeSchedule(globalId: string, verb: keyof typeof titles, overlap?: string): Promise<void> {
  const { client, id } = inNamespace(globalId);
  const name = id.slice(prefixOf(scheduleName).length);
  async function send({ requestId }: Sending) {
    // Each call is a message to the schedule. With the same key, a second call only gets the reply to the first.
    const start = (message: string, input: never, options?: object) =>
      client.start(message, input, { ...options, id: requestId });
    const started = await schedules({ ...client, start } as Client)[verb](name);
    if (verb !== "trigger") return `${name} is ${verb}d.`;
    return started === undefined ? `${skippedText(name, overlap)}.` : `${name} has started ${started}.`;
  }
  return changeAtOnce({ title: `${titles[verb]} the schedule ${name}`, send });
}
