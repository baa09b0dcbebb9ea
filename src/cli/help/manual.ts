/**
 * The page of the manual that explains each command. The help of a command names it.
 */

/** The commands of each page. A group such as `run` stands for those of its commands that no page names. */
const commandsByPage: Readonly<Record<string, readonly string[]>> = {
  "cli.md": ["dev", "console", "run", "context", "completion", "select", "send", "recv", "close"],
  "sdk/debugging.md": ["run ls", "run show", "run why", "run history", "findings", "workers", "queues", "timers"],
  "sdk/failed-runs.md": [
    "run resume",
    "run retry",
    "run settle",
    "run reset",
    "run fork",
    "run cancel",
    "run terminate",
  ],
  "sdk/changing-code.md": ["run check"],
  "sdk/streams.md": ["run stream"],
  "sdk/schedules.md": ["schedule"],
  "sdk/limits.md": ["limit", "definition"],
  "sdk/values.md": ["value"],
  "api/reference.md": ["chan", "state", "events"],
  "embedded.md": ["embed"],
  "production.md": ["init", "check", "serve"],
  "configuration.md": ["config"],
  "security.md": ["token"],
  "sign-in.md": ["login", "logout"],
  "backup.md": ["backup", "restore", "run export", "value sweep"],
  "operations.md": ["status", "wait", "member", "lead", "hold", "release"],
  "scaling.md": ["host", "bench"],
};

/**
 * @param words the words of a command, such as `slct run retry`
 * @returns the path of its page within the package
 */
export function manualPageOf(words: string): string {
  const [, group = "", verb = ""] = words.split(" ");
  const pageWith = (command: string) =>
    Object.keys(commandsByPage).find((page) => commandsByPage[page]?.includes(command));
  return `docs/${pageWith(`${group} ${verb}`) ?? pageWith(group) ?? "README.md"}`;
}
