import { openMemory } from "../../objects/memory.js";
import { storeContract } from "./contract.js";

storeContract(openMemory, 60);
