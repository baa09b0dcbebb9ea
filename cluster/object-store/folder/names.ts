/**
 * The names in a folder that are not objects.
 */

const temporary = ".slct-partial-";

export function temporaryName(): string {
  return temporary + crypto.randomUUID();
}

export function isTemporary(name: string): boolean {
  return name.startsWith(temporary);
}

/** The top folder of a volume often has `lost+found`, which only root may read. */
export function isReserved(name: string): boolean {
  return isTemporary(name) || name === "lost+found";
}
