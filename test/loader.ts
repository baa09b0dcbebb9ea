/** Changes how Node.js loads modules in a test. The package's own name, which examples/ import, leads to the source. */
import { registerHooks, setSourceMapsSupport } from "node:module";

const sources = new Map([
  ...["client", "sdk", "otel", "ai", "ai/chat", "schedules"].map((name) => [`slct/${name}`, `sdk/${name}.ts`] as const),
  ["slct/embedded", "src/embedded/embed.ts"],
  ["slct/testing", "src/testing/testing.ts"],
]);

registerHooks({
  resolve(specifier, context, next) {
    const source = sources.get(specifier);
    return next(source === undefined ? specifier : new URL(`../${source}`, import.meta.url).href, context);
  },
});

// Vitest turns source maps on, which slows down each stack trace. Code without its types keeps its lines and columns.
setSourceMapsSupport(false);
