/** Writes the files that the nodes serve at /console into dist/console. */
import { mkdirSync } from "node:fs";

mkdirSync(new URL("../dist/console", import.meta.url), { recursive: true });
