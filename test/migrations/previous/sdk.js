export * from "./dist/sdk/values/frames.js";
