/**
 * The fields whose names nodes of 0.3.0 ignored. The bodies that those nodes accepted must stay valid.
 *
 * So wire/fields.ts also ignores a similar name (`Causes`), a second spelling (`class` after `Class`), and a value that
 * cannot be meant for the field (`isMeantFor`).
 */
export const lenientNames: ReadonlySet<string> = new Set([
  ...["Error.Class", "Error.Frames", "Error.Cause"],
  ...["If", "Force", "Amend", "Nest", "Reopen", "Replace", "IfOpen", "Send", "IfEnded", "Inherit"],
  ...["AtEnd", "ResumeOn", "Limit", "Free", "Spend", "SpendAfter", "Rest", "Needs", "As", "Evict", "Revocable"],
  "OfRun",
  "KeepFor",
]);
