import { openMemory } from "../../../cluster/object-store/memory.ts";
import { storeContract } from "./contract.ts";

storeContract(openMemory, 60);
