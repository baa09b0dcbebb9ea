/**
 * The routes for states and channels, from which a batch takes its own.
 */
import { channelRoutes } from "./channels.js";
import { innerRoutes } from "./route.js";
import { stateRoutes } from "./states.js";

export const ofStates = innerRoutes({ ...stateRoutes, ...channelRoutes });
