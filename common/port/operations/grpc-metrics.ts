// Publishes metrics about calls under the names of go-grpc-prometheus and etcd, which dashboards
// and alerts use. Every series exists from the start, at zero, so that `rate` sees the first
// failure of a kind as a step.

import type { MetricsRegistry } from '../../metrics/metrics.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { Method } from '../../wire/api/method.ts';
import { Status } from '../../wire/api/status.ts';
import { MethodStats } from '../../wire/grpc/method-stats.ts';

/** The names that Go prints for the codes. */
const codeNames: Readonly<Record<keyof typeof Status, string>> = {
  OK: 'OK',
  CANCELLED: 'Canceled',
  UNKNOWN: 'Unknown',
  INVALID_ARGUMENT: 'InvalidArgument',
  DEADLINE_EXCEEDED: 'DeadlineExceeded',
  NOT_FOUND: 'NotFound',
  ALREADY_EXISTS: 'AlreadyExists',
  PERMISSION_DENIED: 'PermissionDenied',
  RESOURCE_EXHAUSTED: 'ResourceExhausted',
  FAILED_PRECONDITION: 'FailedPrecondition',
  ABORTED: 'Aborted',
  OUT_OF_RANGE: 'OutOfRange',
  UNIMPLEMENTED: 'Unimplemented',
  INTERNAL: 'Internal',
  UNAVAILABLE: 'Unavailable',
  DATA_LOSS: 'DataLoss',
  UNAUTHENTICATED: 'Unauthenticated',
};
const codes = (Object.keys(Status) as (keyof typeof Status)[]).map((key) => codeNames[key]);

/** Far more than the number of methods times the number of codes. */
const seriesMax = 10_000;
/** client_golang's DefBuckets, which etcd's histogram uses. */
const handlingBuckets = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10] as const;
const methodLabels = ['grpc_type', 'grpc_service', 'grpc_method'] as const;

/**
 * Counts calls in `registry`; if `times` is set, also measures how long they take (etcd's
 * `--metrics extensive`).
 */
export function registerGrpcMetrics(
  registry: MetricsRegistry,
  clock: Clock,
  times: boolean,
): (method: Method) => MethodStats {
  const counter = (name: string, help: string, ...more: string[]) =>
    registry.counter({ name, help, labels: [...methodLabels, ...more], seriesMax });
  const total = (name: string, help: string) => registry.counter({ name, help }).with();
  const started = counter('grpc_server_started_total', 'Calls started.');
  const handled = counter('grpc_server_handled_total', 'Calls completed, by status.', 'grpc_code');
  const received = counter('grpc_server_msg_received_total', 'Messages received from clients.');
  const sent = counter('grpc_server_msg_sent_total', 'Messages sent to clients.');
  const seconds = times
    ? registry.histogram({
        name: 'grpc_server_handling_seconds',
        help: 'How long calls took, in seconds.',
        labels: methodLabels,
        buckets: handlingBuckets,
        seriesMax,
      })
    : undefined;
  const bytesReceived = total('etcd_network_client_grpc_received_bytes_total', 'Bytes received from gRPC clients.');
  const bytesSent = total('etcd_network_client_grpc_sent_bytes_total', 'Bytes sent to gRPC clients.');
  // JSON calls are counted together with gRPC calls, because in etcd they go through gRPC.
  const known = new Map<string, MethodStats>();
  return (method) => {
    const existing = known.get(method.path);
    if (existing !== undefined) return existing;
    const labels = [typeOf(method), ...namesOf(method)];
    const stats = new MethodStats(
      {
        started: started.with(...labels),
        handled: codes.map((code) => handled.with(...labels, code)),
        messagesReceived: received.with(...labels),
        messagesSent: sent.with(...labels),
        bytesReceived,
        bytesSent,
        seconds: seconds?.with(...labels),
      },
      clock,
    );
    known.set(method.path, stats);
    return stats;
  };
}

function typeOf({ requestStream, responseStream }: Method): string {
  if (requestStream) return responseStream ? 'bidi_stream' : 'client_stream';
  return responseStream ? 'server_stream' : 'unary';
}

/** Service and method of `/etcdserverpb.KV/Range`. */
function namesOf({ path }: Method): [string, string] {
  const slash = path.lastIndexOf('/');
  return [path.slice(1, slash), path.slice(slash + 1)];
}
