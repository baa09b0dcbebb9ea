/**
 * The path under which src/testing/memory-node.ts imports earlier/conversion.ts.
 */
export { conversionOf } from "./earlier/conversion.js";
