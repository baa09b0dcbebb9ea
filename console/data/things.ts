/** Joins the findings that have one cause, so that each thing that needs a person counts once. No I/O. */
import type { FindingOut } from "../../protocol/http/inspection.ts";

/** Each result stands for all of its `Members`. The oldest comes first. */
export function thingsOf(findings: readonly FindingOut[]): FindingOut[] {
  const groups = Map.groupBy(
    findings.toSorted((a, b) => a.Since - b.Since),
    causeOf,
  );
  return [...groups.values()].map((all) => ({ ...all[0]!, Members: all.flatMap(({ Members }) => Members) }));
}

function causeOf({ Kind, Problem, Members: [id = ""], Chan, Error = "" }: FindingOut, at: number): string | number {
  if (Kind === "circle" || Kind === "full" || Kind === "returned" || Kind === "stopped") return at;
  // The channels of one kind differ only in their numbers.
  if (Chan !== undefined) return Kind + Chan.replace(/[\da-f]*\d[\da-f]*/g, "");
  // Errors have one cause only if they are equal, apart from the ID of their run and the count of attempts.
  return `${Kind} ${Problem} ${Error.replaceAll(id, "").replace(/failed \d+ times/, "")}`;
}
