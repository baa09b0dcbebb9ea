/** The first seeds of the engine's random tests. seeds.test.ts has the others. */
import { testProperties } from "./properties.ts";

testProperties({ model: [1, 6], fuzz: [1, 4], groups: [1, 1] });
