// Turns the recording of a real host into the script that light clients follow. It knows etcd's
// API, but none of a host's keys: what a host reads, writes and watches comes from the recording.
// A script is plain data, so that it can be sent to other processes.

import { joinPaths } from '../../../access/trust/join-routes.ts';
import { loginProbeKey } from '../../../common/client/auth/login-pace.ts';
import { isRead } from '../../../common/client/calls/retry-policy.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import type { HeaderField } from '../../../common/wire/http2/header-field.ts';
import { decode } from '../../../common/wire/protobuf/codec.ts';
import { authorityRecord } from '../../../registry/records/access/join-records.ts';
import { instanceRecords } from '../../../registry/records/instances/instance-value.ts';
import { median } from '../statistics.ts';
import { instancesPerHost, serviceName, slotName } from './layout.ts';
import { isPutOf, type Recording, recordedIdentity } from './rehearsal.ts';
import { pingPath, plainPath, type Request } from './relay.ts';
import { isOfPeer, type Patch, patchesOf } from './substitution.ts';

/** The product's client compresses the fields up to this one, and spells out those after it. */
const lastRepeatedField = 'grpc-accept-encoding';

export interface Head {
  readonly path: string;
  readonly repeated: readonly HeaderField[];
  readonly extra: readonly HeaderField[];
}

export interface Step {
  /** `pace` is the read with which a host finds out whether the cluster has room (pace.ts), and `probe` that before a login. */
  readonly kind: 'call' | 'pace' | 'probe' | 'grant' | 'authenticate' | 'watch' | 'renew' | 'ping' | 'plain' | 'rights';
  /** The index of its connection. */
  readonly channel: number;
  /** Steps of kind `watch` or `renew` with the same number share a stream. */
  readonly stream: number;
  readonly head: Head;
  readonly body: Buffer;
  readonly patches: readonly Patch[];
  /** For a call: the real host got no answer either, for example because it had no token yet. */
  readonly wasRefused: boolean;
  /** It is a put, or a transaction that writes. */
  readonly isWrite: boolean;
  /** From the beginning of its phase. */
  readonly atMs: number;
  /** In the start: the steps whose answers the real host received just before it sent this one. */
  readonly needs: readonly number[];
  /** For a watch: the step of the start that has read its keys. */
  readonly readBy?: number | undefined;
  /** It watches the instances of a service. */
  readonly isUrgent?: boolean;
  /** It watches the instances of the service that all hosts use. */
  readonly isCommon?: boolean;
  /** It watches the CAs of the cluster. */
  readonly isAuthority?: boolean;
  /** For a grant: how its lease is renewed. */
  readonly renewal?: { readonly step: Step; readonly periodMs: number } | undefined;
}

export type Resumption = Readonly<Record<'before' | 'after', readonly Buffer[]>>;

export interface Script {
  readonly leases: readonly bigint[];
  readonly start: readonly Step[];
  /** Repeated every `idleMs`. Renewals are not among them. */
  readonly idle: readonly Step[];
  readonly idleMs: number;
  /** By slot. */
  readonly changes: readonly { readonly fail: Step; readonly pass: Step }[];
  /** The writes of a host whose proxy begins to use the common service, and finds it failing. */
  readonly errors: readonly Step[];
  /** By channel: the calls on a connection that replaces a lost one. */
  readonly greetings: readonly (readonly Step[])[];
  /** By stream: the progress requests around the watches on a stream that replaces a lost one. */
  readonly resumptions: ReadonlyMap<number, Resumption>;
}

export function scriptOf(recording: Recording): Script {
  const { start, idle, changes, reconnect, errors } = recording;
  const connections = busiestFirst([...start.requests, ...idle.requests, ...changes.requests]);
  const grants = start.requests.filter(({ path }) => path === methods.leaseGrant.path);
  const leases = grants.map(({ body }) => decode(methods.leaseGrant.request, body).id);
  if (leases.includes(0n)) throw new Error('the recorded host lets the cluster choose the id of a lease');
  const heads = new Map<string, Head>();
  const stepOf = (request: Request, begunMs: number): Step => ({
    kind: kindOf(request),
    channel: Math.max(0, connections.indexOf(request.connection)),
    stream: request.stream,
    head: headOf(request, heads),
    body: request.body,
    patches: patchesOf(request.body, recordedIdentity, leases),
    wasRefused: request.answer === undefined,
    isWrite:
      request.path === methods.put.path ||
      (request.path === methods.txn.path && !isRead('txn', decode(methods.txn.request, request.body))),
    atMs: request.atMs - begunMs,
    needs: [],
  });
  const renewals = [...start.requests, ...idle.requests].filter((request) => kindOf(request) === 'renew');
  const renewalOf = (grant: Request): Step['renewal'] => {
    const { id, ttl } = decode(methods.leaseGrant.request, grant.body);
    const own = renewals.filter(({ body }) => decode(methods.leaseKeepAlive.request, body).id === id);
    const gapsMs = own.slice(1).map(({ atMs }, i) => atMs - own[i]!.atMs);
    return own[0] && { step: stepOf(own[0], 0), periodMs: gapsMs.length === 0 ? (ttl * 1000) / 3 : median(gapsMs) };
  };
  const starting = start.requests.filter(isReplayed);
  const greeting = reconnect.requests.filter((request) => isReplayed(request) && kindOf(request) !== 'watch');
  const successors = busiestFirst(reconnect.requests);
  return {
    leases,
    resumptions: resumptionsOf(starting, reconnect.requests),
    start: starting.map((request, index) => ({
      ...stepOf(request, start.begunMs),
      ...watchDetails(request, starting.slice(0, index)),
      needs: needsOf(starting, index),
      renewal: grants.includes(request) ? renewalOf(request) : undefined,
    })),
    idle: idle.requests.filter(isReplayed).map((request) => stepOf(request, idle.begunMs)),
    idleMs: idle.lastedMs,
    changes: Array.from({ length: instancesPerHost }, (_, slot) => {
      const writes = changes.requests.filter((request) => isPutOf(slotName(slot), request));
      if (writes.length !== 2) throw new Error(`two changes of ${slotName(slot)} took ${writes.length} requests`);
      return { fail: stepOf(writes[0]!, 0), pass: stepOf(writes[1]!, 0) };
    }),
    errors: (errors?.requests ?? [])
      .filter(({ path }) => path === methods.put.path || path === methods.txn.path)
      .map((request) => stepOf(request, errors!.begunMs))
      // All hosts use the same instances of the common service, while each has other peers.
      .map((step) => ({ ...step, patches: step.patches.filter((patch) => !isOfPeer(patch, recordedIdentity)) })),
    greetings: connections.map((_, channel) =>
      greeting
        .filter(({ connection, path }) => (path === plainPath ? channel === 0 : connection === successors[channel]))
        .map((request) => ({ ...stepOf(request, reconnect.begunMs), channel })),
    ),
  };
}

/** A new stream replaces the one on which its first watch was created. */
function resumptionsOf(start: readonly Request[], reconnect: readonly Request[]): Map<number, Resumption> {
  const keyOf = ({ body }: Request): Buffer => decode(methods.watch.request, body).createRequest!.key;
  const resumptions = new Map<number, Resumption>();
  for (const stream of new Set(reconnect.filter(opensWatch).map((request) => request.stream))) {
    const own = reconnect.filter((request) => request.stream === stream);
    const first = own.findIndex(opensWatch);
    const old = start.find((request) => opensWatch(request) && keyOf(request).equals(keyOf(own[first]!)));
    const progress = (requests: readonly Request[]): Buffer[] =>
      requests.map(({ body }) => body).filter((body) => decode(methods.watch.request, body).progressRequest);
    if (old) resumptions.set(old.stream, { before: progress(own.slice(0, first)), after: progress(own.slice(first)) });
  }
  return resumptions;
}

/** Renewals follow their own timers, and a light client joins before its script begins. */
function isReplayed(request: Request): boolean {
  const joins = [joinPaths.authorities, joinPaths.host].some((path) => request.body.includes(path));
  return kindOf(request) !== 'renew' && !joins;
}

function opensWatch(request: Request): boolean {
  return kindOf(request) === 'watch' && decode(methods.watch.request, request.body).createRequest !== undefined;
}

function kindOf({ path, body }: Request): Step['kind'] {
  if (path === pingPath) return 'ping';
  if (path === plainPath) return body.includes(joinPaths.rights) ? 'rights' : 'plain';
  if (path === methods.watch.path) return 'watch';
  if (path === methods.leaseKeepAlive.path) return 'renew';
  if (path === methods.leaseGrant.path) return 'grant';
  if (path === methods.authenticate.path) return 'authenticate';
  if (path !== methods.range.path) return 'call';
  const { countOnly, key, serializable, rangeEnd } = decode(methods.range.request, body);
  if (key.equals(loginProbeKey)) return 'probe';
  return countOnly && !serializable && rangeEnd.length === 0 ? 'pace' : 'call';
}

/** Equal heads are one object, so that a connection compresses them once. */
function headOf({ path, fields }: Request, known: Map<string, Head>): Head {
  const text = JSON.stringify(fields);
  const count = fields.findIndex(({ name }) => name === lastRepeatedField) + 1;
  const repeated = [...known.values()].find((head) => head.path === path)?.repeated ?? fields.slice(0, count);
  if (!known.has(text)) known.set(text, { path, repeated, extra: fields.slice(count) });
  return known.get(text)!;
}

function needsOf(requests: readonly Request[], index: number): number[] {
  const [fromMs, toMs] = [requests[index - 1]?.atMs ?? 0, requests[index]!.atMs];
  return requests.flatMap((request, earlier) => {
    const atMs = request.answer?.atMs ?? -1;
    return !['watch', 'plain'].includes(kindOf(request)) && atMs > fromMs && atMs <= toMs ? [earlier] : [];
  });
}

function watchDetails(
  request: Request,
  earlier: readonly Request[],
): Pick<Step, 'readBy' | 'isUrgent' | 'isCommon' | 'isAuthority'> {
  if (!opensWatch(request)) return {};
  const { key, startRevision } = decode(methods.watch.request, request.body).createRequest!;
  const readBy = earlier.findLastIndex(
    ({ body, answer }) => body.includes(key) && answer?.revision === startRevision - 1,
  );
  const common = serviceName(recordedIdentity.used[0]!);
  return {
    readBy: readBy === -1 ? undefined : readBy,
    isUrgent: key.includes(instanceRecords.prefix),
    isCommon: key.includes(`services/${common}/`),
    isAuthority: key.includes(authorityRecord.key()),
  };
}

/** The numbers of the connections. A host's own client comes first, and that of its proxy second. */
function busiestFirst(requests: readonly Request[]): number[] {
  const counts = new Map<number, number>();
  for (const { connection, path } of requests)
    if (path !== plainPath) counts.set(connection, (counts.get(connection) ?? 0) + 1);
  return [...counts].sort(([, a], [, b]) => b - a).map(([connection]) => connection);
}
