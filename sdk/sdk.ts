/** `slct/sdk`: durable workflows, and the workers that run them. */

export { after, at, channel, createClient, otherwise, recv, send, take, typed } from "./client.ts";
export { registerForm } from "./values/stored/classes.ts";
export type { ClassForm, RegisteredClasses, Restored } from "./values/stored/classes.ts";
export { encrypted, packed } from "./values/codecs/codec.ts";
export { Failure, isSlctError, SlctError } from "./values/errors.ts";
export { external } from "./values/start.ts";
export type { External } from "./values/start.ts";
export type { Channel, ChannelLike, Codec, Json, Need, Place, Selected, StandardSchema, Taken } from "./client.ts";
export type { CallOptions as FlowCallOptions, CallReport } from "./library/flow/step-workflow.ts";
export type { Endpoint, EndpointLike } from "./library/flow/endpoint.ts";
export type { HttpClient } from "./library/flow/http.ts";
export { flows, flowWorkflows } from "./library/flow/flows.ts";
export type { ExecuteOptions, Flows, FlowView } from "./library/flow/flows.ts";
export { RawMessage, withHeader } from "./library/flow/message.ts";
export type { Decoded, Header, Message, StepInput } from "./library/flow/message.ts";
export { flowStatuses, flowStatusOf, flowStatusValue } from "./library/flow/status.ts";
export type { FlowStatus } from "./library/flow/status.ts";
export { flow, step, stepText } from "./library/flow/step.ts";
export type { Flow, FlowStep, FlowStepOptions } from "./library/flow/step.ts";
export { accepts } from "./workflow/accepts.ts";
export type { Accepting, Accepts, HandlerInput, HandlerOutput } from "./workflow/accepts.ts";
export { activity, implement } from "./library/activity.ts";
export type { Activity, ActivityContext, ActivityOptions, Implementation, Pending } from "./library/activity.ts";
export type { Client, RunHandle, Shape, StartedRun } from "./client.ts";
export { workflow } from "./workflow/workflow.ts";
export type { ContextOf, LabelNames, Workflow, WorkflowContext, WorkflowOptions } from "./workflow/workflow.ts";
export type { DefinitionOptions } from "./workflow/definition.ts";
export type { AnyDefinition, MigrationValues, Definition } from "./workflow/definition.ts";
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
} from "./workflow/context.ts";
export type { Intercepted, Interceptor, WorkflowCall, StepCall } from "./workflow/interceptor.ts";
export type { StepNotes, StepSummary } from "../runs/format/run.ts";
export type { RunNeed } from "../protocol/http/requests.ts";
export type { Bound, LimitKind, LimitName } from "../protocol/frozen/limits.ts";
export type { StepLimit, StepLimits } from "./workflow/steps/limits.ts";
export type { Declared, Demand, Keyed, Limits, LimitsOf } from "./workflow/limits.ts";
export type { Log } from "./workflow/log.ts";
export { act, end, goto, machine, wait } from "./library/machine.ts";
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
} from "./library/machine.ts";
export { object } from "./library/object.ts";
export type { Messages, ObjectContext, ObjectDefinition, ObjectHandler, ObjectOptions } from "./library/object.ts";
export { service } from "./library/service.ts";
export type { ServiceDefinition, ServiceHandler } from "./library/service.ts";
export { batch, debounce } from "./library/windows.ts";
export type { AddOptions, BatchOptions, DebounceOptions, Windows } from "./library/windows.ts";
export { ingress } from "./worker/serving/ingress.ts";
export type { Handlers, IngressOptions } from "./worker/serving/ingress.ts";
export type { Logger } from "./worker/telemetry/logger.ts";
export type { MetricsRegister, MetricValue, MetricValues, WorkerMetric } from "./worker/telemetry/metrics.ts";
export { check } from "./worker/check/check.ts";
export type { CheckOptions } from "./worker/check/check.ts";
export type { CheckCounts, CheckFinding, CheckReport } from "./worker/check/report.ts";
export { replay } from "./worker/repairs/replay.ts";
export type { Mismatch, Replayed, ReplayOptions, Traced } from "./worker/repairs/replay.ts";
export { nodeHandler } from "./worker/serving/node-handler.ts";
export type { NodeRequest, NodeResponse } from "./worker/serving/node-handler.ts";
export type { Runnable } from "./worker/registry.ts";
export { serve } from "./worker/serving/serve.ts";
export type { Handler, ServeOptions } from "./worker/serving/serve.ts";
export { worker } from "./worker/worker.ts";
export type { WorkerOptions } from "./worker/options.ts";
export type { Worker } from "./worker/worker.ts";
