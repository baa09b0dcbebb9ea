/**
 * `npm run dev` is `slct dev`.
 */
import { main } from "../src/cli/main.ts";

await main(["dev", ...process.argv.slice(2)]);
