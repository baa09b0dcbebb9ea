/** The first seeds of the engine's random tests. seeds.test.ts has the others. */
import { testProperties } from "./properties.js";

testProperties({ model: [1, 60], fuzz: [1, 40], groups: [1, 4] });
