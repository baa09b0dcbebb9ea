/**
 * The routes for operators, monitoring and load balancers.
 */
import { beginHold, endHold, getHolds } from "../handlers/holds.ts";
import { readBackup } from "../handlers/backup.ts";
import { changeConfig, getConfig } from "../handlers/config.ts";
import { addMember, moveMember, removeMember, transferLeadership } from "../handlers/members.ts";
import { getCluster, getClusterHealth, getHealth, getMetrics, getOpenapi, getReady } from "../handlers/operations.ts";
import { bodyErrors, read, type Rows } from "./route.ts";

export const clusterRoutes: Rows = {
  "GET /cluster": {
    right: "admin",
    handler: getCluster,
    summary: "List the nodes of the cluster.",
    responses: { 200: "Cluster" },
    description: [
      "The response shows each node as the responding node saw it `LagMs` ago. You can retry all routes of the cluster. While one change of the nodes is not committed, another one gets 409 `busy`.",
    ],
  },
  "GET /cluster/health": {
    right: "token",
    handler: getClusterHealth,
    summary: "List what is wrong with the nodes, as this node sees them. It needs no leader.",
    responses: { 200: "Health" },
  },
  "POST /cluster/members": {
    right: "admin",
    handler: addMember,
    summary: "Add a node that was started with --join. It votes once it has caught up.",
    body: "MemberBody",
    bodyRequired: true,
    responses: { 200: "Member", 201: "Member" },
    errors: [...bodyErrors, "bad_id", "exists", "busy", "too_many"],
    description: [
      "You get 409 `exists` if the node has other addresses, or if its ID was removed earlier. Above 64 nodes you get 400 `too_many`.",
    ],
  },
  "PUT /cluster/members/{node}": {
    right: "admin",
    handler: moveMember,
    summary: "Change the addresses of a node.",
    parameters: ["node"],
    body: "AddressBody",
    bodyRequired: true,
    responses: { 200: "Member" },
    errors: [...bodyErrors, "bad_id", "not_found", "busy", "not_ready"],
  },
  "DELETE /cluster/members/{node}": {
    right: "admin",
    handler: removeMember,
    summary: "Remove a node. Its ID cannot be used again.",
    parameters: ["node"],
    responses: { 200: "MemberRemoved" },
    errors: ["not_found", "busy", "not_ready", "too_many"],
    description: [
      "You get 409 `busy` for the last voter, and 409 `not_ready` if the remaining reachable nodes are not a majority.",
    ],
  },
  "POST /cluster/transfer": {
    right: "admin",
    handler: transferLeadership,
    summary: "Make another voting node the leader.",
    body: "TransferBody",
    bodyRequired: true,
    responses: { 200: "Leader" },
    errors: [...bodyErrors, "bad_id", "not_found", "busy", "not_ready"],
    description: ["You get 409 `not_ready` if the node does not vote, or does not take over in time."],
  },
  "GET /cluster/config": {
    right: "admin",
    handler: getConfig,
    summary: "Read the settings of the cluster.",
    responses: { 200: "Config" },
  },
  "PATCH /cluster/config": {
    right: "admin",
    handler: changeConfig,
    summary: "Change settings of the cluster. All nodes follow without a restart.",
    parameters: ["dryRun"],
    body: "ConfigBody",
    bodyRequired: true,
    responses: { 200: "ConfigChanged" },
    errors: [...bodyErrors, "busy", "no_store"],
    description: ["You get 400 `bad_request` if the node cannot write to a new store."],
  },
  "GET /cluster/backup": {
    right: "admin",
    handler: readBackup,
    summary: "Download all records of this node at one log index, as a file for `slct restore`.",
    parameters: [...read],
    responses: { 200: "Archive" },
    description: ["You get 503 `overloaded` while the node makes two other backups."],
  },
  "GET /hold": {
    right: "token",
    handler: getHolds,
    summary: "List the workflows and namespaces that are held, and the hold of the cluster.",
    parameters: [...read],
    responses: { 200: "Holds" },
  },
  "POST /hold": {
    right: "names",
    handler: beginHold,
    summary: "Keep workers and callbacks away from a workflow, a namespace or the cluster.",
    body: "HoldBody",
    bodyRequired: true,
    responses: { 200: "Holds" },
    errors: [...bodyErrors, "bad_id"],
    description: [
      "The token must be allowed to write all names in the scope. A held state stays `pending`. Its holder gets `Held` with each checkpoint and each extension of its lease. Beyond 256 holds you get 400 `too_many`.",
    ],
  },
  "POST /release": {
    right: "names",
    handler: endHold,
    summary: "End the hold with exactly this scope, if there is one.",
    body: "EndHoldBody",
    bodyRequired: true,
    responses: { 200: "Holds" },
    errors: [...bodyErrors, "bad_id"],
  },
  "GET /healthz": {
    right: "open",
    handler: getHealth,
    summary:
      "Check that the node's process is alive. The header Slct-Ready says whether it knows a leader and has caught up.",
    responses: { 200: "Alive" },
    description: [
      "A change is faster at the leader, because a follower has to forward it. Only the leader responds with `Slct-Leader: free`, or with `busy` if it wants no more clients.",
    ],
  },
  "GET /readyz": {
    right: "open",
    handler: getReady,
    summary: "Check that the node knows a leader and has caught up.",
    responses: { 200: "Ready" },
  },
  "GET /metrics": {
    right: "metrics",
    handler: getMetrics,
    summary: "Read the metrics, in the text format of Prometheus.",
    responses: { 200: "MetricsText" },
  },
  "GET /openapi.json": {
    right: "token",
    handler: getOpenapi,
    summary: "Read the description of this API, as OpenAPI 3.1.",
    responses: { 200: "Document" },
  },
};
