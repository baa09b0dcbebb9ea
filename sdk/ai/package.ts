/**
 * The values of the package `ai`. slct installs beside every version of it, so this file checks the version. An import
 * by name would fail before that, with a message that does not say what to do.
 */
import * as ai from "ai";

export const {
  asSchema,
  convertToModelMessages,
  DefaultGeneratedFile,
  filterActiveTools,
  getToolName,
  isToolUIPart,
  jsonSchema,
  readUIMessageStream,
  streamText,
  toUIMessageChunk,
} = ai;

if ([filterActiveTools, toUIMessageChunk].some((added: unknown) => added === undefined))
  throw new Error("slct/ai needs version 7.1.5 or later of the package ai. Run: npm install ai@7");
