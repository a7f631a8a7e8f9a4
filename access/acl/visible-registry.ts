// A read-only view of the registry for a token of Consul's ACLs. Readers work on it as on a cluster that
// has only the visible records (visible-records.ts). It differs from etcd in four ways:
//
// - While a range has `more`, its `count` is only a lower bound.
// - Ranges are sorted only by key, and transactions have no conditions.
// - Events always have their `prevKv`, if that is visible.
// - A lease does not list its keys.

import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import { refusingService } from '../../common/client/refusing-service.ts';
import { type Call, type Inbound, type Outbound, withChange, withSend } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { defaultPrefix } from '../../registry/records/declaration.ts';
import { formatRecord } from '../../registry/records/format-guard.ts';
import type { KeyLayout } from '../../registry/records/layouts/key-layout.ts';
import { type Sees, visibleValue } from './visible-records.ts';

/** One report of use may have hundreds of kilobytes. */
const pageKeysMin = 200;
const pageKeysMax = 1_000;
/** Pages of the cluster for one range, hidden keys included. */
const pagesMax = 1_000;
const operationsMax = 128;
const noBytes = Buffer.alloc(0);

type Show = (kv: m.KeyValue) => m.KeyValue | undefined;

/**
 * `sees` is asked at each read and event. A reader that follows the view must start again when the rights change.
 * Other calls than `range`, `txn`, `watch` and `leaseTimeToLive` fail with "permission denied".
 */
export function visibleRegistry(service: Service, sees: Sees, foreignLayouts: readonly KeyLayout[] = []): Service {
  const show: Show = (kv) => {
    const value = visibleValue(sees, kv, foreignLayouts);
    return value && (value === kv.value ? kv : { ...kv, value });
  };
  const roots = foreignLayouts.map(({ prefix }) => prefixRange(prefix));
  const range = (request: m.RangeRequest, call: Call): Promise<m.RangeResponse> =>
    readVisible(request, within(request, roots), (page) => service.range(page, call), show);
  return {
    ...refusingService(() => apiError('permissionDenied')),
    range,
    txn: (request, call) => readTogether(request, (each) => range(each, call)),
    watch: (call, out) => watchVisible(service, call, out, show),
    async leaseTimeToLive(request, call) {
      return { ...(await service.leaseTimeToLive({ ...request, keys: false }, call)), keys: [] };
    },
  };
}

/** The part of the range that may have visible keys; undefined if there is none. */
function within({ key, rangeEnd }: KeyRange, foreign: readonly KeyRange[]): KeyRange | undefined {
  const end = rangeEnd.length === 0 ? successorOf(key) : rangeEnd;
  const isOpen = end.equals(Buffer.of(0));
  const contains = (root: KeyRange): boolean =>
    !isOpen && key.compare(root.key) >= 0 && end.compare(root.rangeEnd) <= 0;
  const root = foreign.find(contains) ?? prefixRange(defaultPrefix);
  const part = {
    key: key.compare(root.key) < 0 ? root.key : key,
    rangeEnd: isOpen || end.compare(root.rangeEnd) > 0 ? root.rangeEnd : end,
  };
  if (part.key.compare(part.rangeEnd) >= 0) return undefined;
  return rangeEnd.length === 0 ? { key, rangeEnd } : part;
}

/** Reads on until the page is full and one more key is visible, so `more` says nothing about hidden keys. */
async function readVisible(
  request: m.RangeRequest,
  part: KeyRange | undefined,
  read: (page: m.RangeRequest) => Promise<m.RangeResponse> | m.RangeResponse,
  show: Show,
): Promise<m.RangeResponse> {
  const { countOnly, keysOnly, serializable, sortOrder, sortTarget } = request;
  if (request.key.length === 0) throw apiError('emptyKey');
  if (sortTarget !== m.RangeRequestSortTarget.KEY) throw apiError('invalidSortOption');
  const limit = request.limit > 0 && !countOnly ? request.limit : Number.POSITIVE_INFINITY;
  const answer = m.RangeResponse.create({ kvs: [] });
  // The answer needs a header even if it can have no key.
  let rest = part ?? { key: Buffer.from(formatRecord.key()), rangeEnd: noBytes };
  let revision = Math.max(0, request.revision);
  for (let pages = 0; pages < pagesMax; pages++) {
    const pageKeys = Math.min(pageKeysMax, Math.max(limit + 1, pages === 0 ? 0 : pageKeysMin));
    const page = await read(m.RangeRequest.create({ ...rest, limit: pageKeys, revision, serializable, sortOrder }));
    answer.header ??= page.header;
    revision ||= page.header?.revision ?? 0;
    for (const kv of part === undefined ? [] : page.kvs) {
      const shown = show(kv);
      if (shown === undefined) continue;
      answer.count++;
      if (countOnly || !isInRevisions(kv, request)) continue;
      if (answer.kvs.length === limit) return { ...answer, more: true };
      answer.kvs.push(keysOnly ? { ...shown, value: noBytes } : shown);
    }
    const last = page.kvs.at(-1)?.key;
    if (!page.more || last === undefined) return answer;
    const isDescending = sortOrder === m.RangeRequestSortOrder.DESCEND;
    rest = isDescending ? { ...rest, rangeEnd: last } : { ...rest, key: successorOf(last) };
  }
  throw new ApiError(Status.RESOURCE_EXHAUSTED, 'rollcall: the range has too many keys; read a smaller one');
}

function isInRevisions({ createRevision, modRevision }: m.KeyValue, request: m.RangeRequest): boolean {
  const isBetween = (revision: number, min: number, max: number): boolean =>
    revision >= min && (max === 0 || revision <= max);
  return (
    isBetween(modRevision, request.minModRevision, request.maxModRevision) &&
    isBetween(createRevision, request.minCreateRevision, request.maxCreateRevision)
  );
}

/** Carries out a transaction that has only ranges, all at one revision. A condition could test a hidden key. */
export async function readTogether(
  { compare, failure, success }: m.TxnRequest,
  range: (request: m.RangeRequest) => Promise<m.RangeResponse>,
): Promise<m.TxnResponse> {
  const isRead = compare.length + failure.length === 0 && success.every(({ requestRange }) => requestRange);
  if (!isRead) throw apiError('permissionDenied');
  if (success.length > operationsMax) throw apiError('tooManyOps');
  const { header } = await range(m.RangeRequest.create({ key: Buffer.from(formatRecord.key()), countOnly: true }));
  const responses: m.ResponseOp[] = [];
  for (const { requestRange } of success) {
    const answer = await range({ ...requestRange!, revision: requestRange!.revision || (header?.revision ?? 0) });
    responses.push(m.ResponseOp.create({ responseRange: { ...answer, header } }));
  }
  return m.TxnResponse.create({ header, succeeded: true, responses });
}

function watchVisible(
  service: Service,
  call: Call,
  out: Outbound<m.WatchResponse>,
  show: Show,
): Inbound<m.WatchRequest> {
  /** The watchers that have got a fragment, and wait for the last one. */
  const unfinished = new Set<number>();
  const visibleOut = withSend(out, (response) => {
    const { fragment, watchId } = response;
    if (response.events.length === 0) return out.send(response);
    const events = response.events.flatMap((event) => visibleEvent(event, show) ?? []);
    const isAwaited = !fragment && unfinished.delete(watchId);
    // Without events, it would be taken for progress up to the revision of its header.
    if (events.length === 0 && !isAwaited) return out.writable;
    if (fragment) unfinished.add(watchId);
    return out.send({ ...response, events });
  });
  // Only the previous value shows whether a deleted key was visible.
  return withChange(service.watch(call, visibleOut), ({ createRequest, ...rest }) => ({
    ...rest,
    createRequest: createRequest && { ...createRequest, prevKv: true },
  }));
}

/** A key that becomes hidden is deleted, and one that becomes visible is created. */
function visibleEvent({ kv, prevKv, type }: m.Event, show: Show): m.Event | undefined {
  if (kv === undefined) return undefined;
  const before = prevKv && show(prevKv);
  if (type === m.EventEventType.PUT) {
    const after = show(kv);
    if (after !== undefined) return { type, kv: prevKv && !before ? { ...after, version: 1 } : after, prevKv: before };
    const deleted = m.KeyValue.create({ key: kv.key, modRevision: kv.modRevision });
    return before && { type: m.EventEventType.DELETE, kv: deleted, prevKv: before };
  }
  // After a compaction, there is no previous value, and the key decides.
  return (prevKv === undefined ? show(kv) : before) && { type, kv, prevKv: before };
}

function successorOf(key: Buffer): Buffer {
  return Buffer.concat([key, Buffer.of(0)]);
}
