/**
 * What the command keeps doing for the scripts and the nodes of earlier releases.
 */
import type { CommanderError } from "commander";
import { exits } from "../errors.js";

/** Nodes of 0.4.0 do not tell their retention time. This is their default. */
export const untoldRetentionMs = 7 * 24 * 3_600_000;

/** In 0.1.0, `slct restore` ended with the code of a bad configuration if its flags were wrong. Scripts expect that. */
export function exitAsFirstRestore({ exitCode }: CommanderError): never {
  process.exit(exitCode === 0 ? 0 : exits.config);
}
