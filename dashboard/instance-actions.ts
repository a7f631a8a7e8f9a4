// Changes of instances from the dashboard. Any instance can be drained, because the mark is a key
// of its own. A record is removed only if nobody keeps it registered: a running process would
// write it again.

import { registeredNames } from '../access/acl/sight.ts';
import { prefixRange } from '../common/client/prefix-range.ts';
import { grantDiscoveryLease } from '../common/wire/api/discovery-lease.ts';
import {
  type KeyValue,
  LeaseGrantRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from '../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { createdAt, isUnchanged, put, remove } from '../common/wire/api/txn.ts';
import type { Catalog } from '../registry/catalog/catalog.ts';
import { confirmationSpreadMs } from '../registry/presence/drain-progress.ts';
import {
  drainedKey,
  drainedPrefix,
  drainedTtlSeconds,
  formatDrainedMark,
  marksToUndo,
  parseMark,
} from '../registry/records/drains/drained-instances.ts';
import { formatInstance, givenNameOf, type Instance } from '../registry/records/instances/instance.ts';
import { parseInstanceValue } from '../registry/records/instances/instance-value.ts';
import { noteOperation, withOptionalNote } from '../registry/records/journal/change-note.ts';
import { instanceKey, parseInstance, servicePrefix } from '../registry/records/layouts/key-layout.ts';
import { heldKey, holdRecords } from '../registry/records/leases/held-record.ts';
import type { ServiceDetails } from './messages.ts';
import type { ActionAccess, PageCaller } from './page-caller.ts';
import { toChangeInstance } from './page-needs.ts';

export const instanceVerbs = ['remove', 'drain', 'resume'] as const;
export type InstanceVerb = (typeof instanceVerbs)[number];

const pastOf = { remove: 'removed', drain: 'drained', resume: 'put back' } as const;

export interface InstanceAction {
  readonly verb: InstanceVerb;
  readonly service: string;
  /** The last part of its key. */
  readonly slot: string;
  /** Who wants it, for the journal: `somebody at 10.0.0.7`. */
  readonly by: string;
  /** The process that makes the change, as the owner of the note. */
  readonly writer: string;
  readonly nowMs: number;
  /** Throws unless the client may write this key. */
  readonly permit?: (key: Buffer) => void;
}

type Client = ActionAccess & Pick<PageCaller, 'access' | 'mayWrite' | 'permit'>;

/** What the page offers for the instances of a service. */
export function allowedActions(client: Client, catalog: Catalog, service: string): NonNullable<ServiceDetails['may']> {
  const may = (prefix: string): boolean =>
    client.mayWrite &&
    registeredNames(catalog, service).some((name) => client.access().may(toChangeInstance(name, prefix, 'any')));
  return { drain: may(drainedPrefix(service)), remove: may(servicePrefix(service)) };
}

/** Rejects unless the client may do this. Resolves with `InstanceAction.permit`. */
export async function permitAction(
  client: Client,
  { service, slot, verb }: Pick<InstanceAction, 'service' | 'slot' | 'verb'>,
): Promise<(key: Buffer) => void> {
  const [stored, held] = await Promise.all([instanceKey, heldKey].map((keyOf) => read(client, keyOf(service, slot))));
  const parsed = parseInstanceValue(stored?.value ?? (held && holdRecords.parse(held.value)?.value) ?? '', {
    service,
    id: slot,
  });
  const name = 'instance' in parsed ? givenNameOf(parsed.instance) : service;
  const permit = (key: Buffer | string): void => {
    if (client.access().may(toChangeInstance(name, key))) return;
    // The refusal must not tell how a hidden service is spelled.
    client.permit(toChangeInstance(service, key));
    throw new ApiError(Status.PERMISSION_DENIED, 'Permission denied: this instance belongs to another service');
  };
  permit((verb === 'remove' ? instanceKey : drainedKey)(service, slot));
  return permit;
}

/** Rejects with an ApiError if the instance does not exist or belongs to a process. */
export async function changeInstance(access: ActionAccess, action: InstanceAction): Promise<void> {
  if (action.verb === 'resume') {
    const marks = await marksOf(access, action);
    for (const mark of marks) await replace(access, action, mark, remove(mark.key));
    if (marks.length > 0) return;
  }
  const stored = await read(access, instanceKey(action.service, action.slot));
  if (stored === undefined) throw new ApiError(Status.NOT_FOUND, 'this instance does not exist any more');
  if (action.verb === 'drain') return replace(access, action, stored, await markOf(access, action, stored));
  if (stored.lease !== 0n) {
    const message = 'a process keeps this instance registered, and would register it again: change it on its host';
    throw new ApiError(Status.FAILED_PRECONDITION, message);
  }
  return replace(access, action, stored, operationOf(stored, action));
}

/** Its own mark, those of its former keys, and those that cover it across a bridge. */
async function marksOf(access: ActionAccess, { service, slot }: InstanceAction): Promise<readonly KeyValue[]> {
  const instance = instanceOf(await read(access, instanceKey(service, slot)));
  const { kvs } = await access.service.range(RangeRequest.create(prefixRange(drainedPrefix(service))), access.call());
  const marks = new Map(kvs.flatMap((kv) => [parseMark(kv)].flatMap((mark) => (mark ? [[mark, kv] as const] : []))));
  if (instance === undefined) return [...marks].flatMap(([mark, kv]) => (mark.slot === slot ? kv : []));
  const registered = new Set<string>();
  for (const { slot } of marksToUndo([...marks.keys()], instance, registered)) {
    if ((await read(access, instanceKey(service, slot))) !== undefined) registered.add(slot);
  }
  return marksToUndo([...marks.keys()], instance, registered).map((mark) => marks.get(mark)!);
}

function instanceOf(stored: KeyValue | undefined): Instance | undefined {
  const parsed = stored && parseInstance(stored.key, stored.value);
  return parsed !== undefined && 'instance' in parsed ? parsed.instance : undefined;
}

async function read({ service, call }: ActionAccess, key: string): Promise<KeyValue | undefined> {
  return (await service.range(RangeRequest.create({ key: Buffer.from(key) }), call())).kvs[0];
}

/**
 * Carries out `operation`, with a note for the journal, if `stored` is still the latest. For a
 * drain, it need only exist: the record of an instance that flaps changes all the time.
 */
async function replace(
  { service, call }: ActionAccess,
  action: InstanceAction,
  stored: KeyValue,
  operation: RequestOp,
): Promise<void> {
  const { key, createRevision, modRevision } = stored;
  action.permit?.((operation.requestPut ?? operation.requestDeleteRange)!.key);
  const unchanged = action.verb === 'drain' ? createdAt(key, createRevision) : isUnchanged(key, modRevision);
  const note = noteOperation(action.writer, { by: action.by, why: `${pastOf[action.verb]} on the dashboard` });
  const { succeeded } = await withOptionalNote(note, (notes) =>
    service.txn(TxnRequest.create({ compare: [unchanged], success: [operation, ...notes] }), call()),
  );
  if (!succeeded) throw new ApiError(Status.ABORTED, 'the instance has changed in the meantime: look at it again');
}

/** As `rollcall service drain` sets it. */
async function markOf({ service, call }: ActionAccess, action: InstanceAction, stored: KeyValue): Promise<RequestOp> {
  const key = Buffer.from(drainedKey(action.service, action.slot));
  const lease = (await grantDiscoveryLease(service, LeaseGrantRequest.create({ ttl: drainedTtlSeconds }), call())).id;
  const spreadMs = await confirmationSpreadMs(service, [action], call());
  return put(key, formatDrainedMark(action.nowMs, spreadMs, instanceOf(stored), 'instance'), lease);
}

/** `resume` is for records that were written as draining. */
function operationOf(stored: KeyValue, { verb, nowMs }: InstanceAction): RequestOp {
  if (verb === 'remove') return remove(stored.key);
  const { key, value } = stored;
  const parsed = parseInstance(key, value);
  if ('problem' in parsed) throw new ApiError(Status.FAILED_PRECONDITION, `cannot read it: ${parsed.problem}`);
  const changed = formatInstance({ ...parsed.instance, status: 'passing', since: nowMs });
  return put(key, changed);
}
