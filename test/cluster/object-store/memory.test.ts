import { openMemory } from "../../../cluster/object-store/memory.js";
import { storeContract } from "./contract.js";

storeContract(openMemory, 60);
