/** `slct/sdk`: durable workflows, and the workers that run them. */

export { after, at, channel, createClient, otherwise, recv, send, take, typed } from "./client.js";
export { registerForm } from "./values/stored/classes.js";
export type { ClassForm, RegisteredClasses, Restored } from "./values/stored/classes.js";
export { encrypted, packed } from "./values/codecs/codec.js";
export { Failure, isSlctError, SlctError } from "./values/errors.js";
export { external } from "./values/start.js";
export type { External } from "./values/start.js";
export type { Channel, ChannelLike, Codec, Json, Need, Place, Selected, StandardSchema, Taken } from "./client.js";
export type { CallOptions as FlowCallOptions, CallReport } from "./library/flow/step-workflow.js";
export type { Endpoint, EndpointLike } from "./library/flow/endpoint.js";
export type { HttpClient } from "./library/flow/http.js";
export { flows, flowWorkflows } from "./library/flow/flows.js";
export type { ExecuteOptions, Flows, FlowView } from "./library/flow/flows.js";
export { RawMessage, withHeader } from "./library/flow/message.js";
export type { Decoded, Header, Message, StepInput } from "./library/flow/message.js";
export { flowStatuses, flowStatusOf, flowStatusValue } from "./library/flow/status.js";
export type { FlowStatus } from "./library/flow/status.js";
export { flow, step, stepText } from "./library/flow/step.js";
export type { Flow, FlowStep, FlowStepOptions } from "./library/flow/step.js";
export { accepts } from "./workflow/accepts.js";
export type { Accepting, Accepts, HandlerInput, HandlerOutput } from "./workflow/accepts.js";
export { activity, implement } from "./library/activity.js";
export type { Activity, ActivityContext, ActivityOptions, Implementation, Pending } from "./library/activity.js";
export type { Client, RunHandle, Shape, StartedRun } from "./client.js";
export { workflow } from "./workflow/workflow.js";
export type { ContextOf, LabelNames, Workflow, WorkflowContext, WorkflowOptions } from "./workflow/workflow.js";
export type { DefinitionOptions } from "./workflow/definition.js";
export type { AnyDefinition, MigrationValues, Definition } from "./workflow/definition.js";
export type {
  Asked,
  Signalled,
  Awaitable,
  Awaiting,
  Child,
  Incoming,
  LoopContext,
  LoopDone,
  MapOptions,
  OtherRun,
  RunContext,
  RunInfo,
  ReceivedInRun,
  Receiving,
  Requested,
  NotedStepOptions,
  RetryPolicy,
  Running,
  ScopeOptions,
  Sending,
  SendingWithReceipt,
  SendOptions,
  SentWithReceipt,
  Settled,
  SpawnOptions,
  PublishOptions,
  StepContext,
  StepOptions,
  Taking,
  Timer,
} from "./workflow/context.js";
export type { Intercepted, Interceptor, WorkflowCall, StepCall } from "./workflow/interceptor.js";
export type { StepNotes, StepSummary } from "../runs/format/run.js";
export type { RunNeed } from "../protocol/http/requests.js";
export type { Bound, LimitKind, LimitName } from "../protocol/frozen/limits.js";
export type { StepLimit, StepLimits } from "./workflow/steps/limits.js";
export type { Declared, Demand, Keyed, Limits, LimitsOf } from "./workflow/limits.js";
export type { Log } from "./workflow/log.js";
export { act, end, goto, machine, wait } from "./library/machine.js";
export type {
  Acting,
  Goto,
  Leading,
  MachineDefinition,
  MachineState,
  Next,
  OutcomeOf,
  States,
  StatesDefinition,
  TransitionContext,
  Waiting,
} from "./library/machine.js";
export { object } from "./library/object.js";
export type { Messages, ObjectContext, ObjectDefinition, ObjectHandler, ObjectOptions } from "./library/object.js";
export { service } from "./library/service.js";
export type { ServiceDefinition, ServiceHandler } from "./library/service.js";
export { batch, debounce } from "./library/windows.js";
export type { AddOptions, BatchOptions, DebounceOptions, Windows } from "./library/windows.js";
export { ingress } from "./worker/serving/ingress.js";
export type { Handlers, IngressOptions } from "./worker/serving/ingress.js";
export type { Logger } from "./worker/telemetry/logger.js";
export type { MetricsRegister, MetricValue, MetricValues, WorkerMetric } from "./worker/telemetry/metrics.js";
export { check } from "./worker/check/check.js";
export type { CheckOptions } from "./worker/check/check.js";
export type { CheckCounts, CheckFinding, CheckReport } from "./worker/check/report.js";
export { replay } from "./worker/repairs/replay.js";
export type { Mismatch, Replayed, ReplayOptions, Traced } from "./worker/repairs/replay.js";
export { nodeHandler } from "./worker/serving/node-handler.js";
export type { NodeRequest, NodeResponse } from "./worker/serving/node-handler.js";
export type { Runnable } from "./worker/registry.js";
export { serve } from "./worker/serving/serve.js";
export type { Handler, ServeOptions } from "./worker/serving/serve.js";
export { worker } from "./worker/worker.js";
export type { WorkerOptions } from "./worker/options.js";
export type { Worker } from "./worker/worker.js";
