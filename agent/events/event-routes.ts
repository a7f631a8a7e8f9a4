// Consul's /v1/event/…: what a client may fire, and when a client that waits gets the list.

import type { RouterContext } from '@koa/router';
import { toRead, toWrite } from '../../access/acl/rights.ts';
import { reads, writes } from '../../access/acl/route-needs.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { BodyReader } from '../../common/port/gateway/request-body.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { hiddenName } from '../../common/runtime/limits/holder-names.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get, put, remove } from '../../common/wire/api/txn.ts';
import { eventRecords, type UserEvent } from '../../registry/records/kv/kv-records.ts';
import { Refusal } from '../refusal.ts';
import { callerOf } from '../requests/caller.ts';
import { ChangeQueue } from '../requests/change-queue.ts';
import { readBody } from '../requests/json-body.ts';
import { answerJson, setIndex } from '../requests/kv-answers.ts';
import type { CatalogPolls } from '../requests/long-polls.ts';
import { first, readQuery } from '../requests/read-query.ts';
import { clientOf, holdRequest } from '../requests/request-holder.ts';
import { eventKey, eventShape, type FiredEvent, filterOf, parseEvent } from './event-record.ts';
import { FollowedEvents, type FollowedEventsOptions } from './followed-events.ts';

const payloadBytesMax = 8 * 1024;
const nameCharsMax = 255;
const pollKey = ':events';

export interface EventRoutesOptions extends Omit<FollowedEventsOptions, 'onChange'> {
  readonly bodies: BodyReader;
  readonly polls: CatalogPolls;
}

/** The caller closes the result. */
export function addEventRoutes(router: Routes, options: EventRoutesOptions): { close(): void } {
  const { bodies, polls, random, recipient, service } = options;
  const events = new FollowedEvents({ ...options, onChange: () => polls.changed(pollKey) });
  const queue = new ChangeQueue('events', options.limitList);
  const refuse = (error: unknown): never => {
    if (!isApiError(error, 'permissionDenied')) throw error;
    const advice = `to allow it: rollcall auth setup --agent ${recipient().node} --kv`;
    throw new Refusal(403, `Permission denied: the agent's user may not fire events; ${advice}`);
  };
  router.put(
    '/v1/event/fire{/*name}',
    writes(({ params }) => [toWrite('event', params.name ?? '')]),
    async (context) => {
      const event = eventIn(context, await readBody(bodies, context.req));
      const client = [...clientOf(context), hiddenName('event', event.name)] as const;
      const fired = await queue.run(client, () => fireEvent(service, event, random.bits64()).catch(refuse));
      // A client that fires an event expects to find it in the list.
      await events.reached(fired.revision);
      answerJson(context, { ...eventShape(fired), LTime: 0 });
    },
  );
  router.get('/v1/event/list', reads('per row'), async (context) => {
    const [{ index, waitMs }, name, caller] = [readQuery(context.query), first(context.query.name), callerOf(context)];
    const named = (): readonly FiredEvent[] => events.all.filter((event) => !name || event.name === name);
    const isKnown = (): boolean => {
      // The guard refuses a token that has ended.
      const { sees } = caller.access;
      return indexOf(named().filter((event) => sees(toRead('event', event.name)))) === index;
    };
    await events.follow();
    if (isDenied(events.problem))
      throw new Refusal(403, `Permission denied: the agent's user may not read ${eventRecords.prefix}`);
    await holdRequest(polls, context, { key: pollKey, waitMs, isKnown });
    const visible = caller.visible(context, named(), (event) => toRead('event', event.name));
    setIndex(context, indexOf(visible));
    context.set('X-Consul-KnownLeader', String(events.problem === undefined));
    answerJson(context, visible.map(eventShape));
  });
  return events;
}

function indexOf(events: readonly FiredEvent[]): number {
  return events.at(-1)?.revision ?? 1;
}

/** Throws a Refusal or a FilterProblem. */
function eventIn({ params: { name = '' }, query }: RouterContext, payload: Buffer): UserEvent {
  const [node = '', service = '', tag = ''] = [query.node, query.service, query.tag].map((it) => first(it));
  if (name === '') throw new Refusal(400, 'Missing name');
  if (name.length > nameCharsMax) throw new Refusal(400, `the name of an event has at most ${nameCharsMax} characters`);
  if (name === '_rexec') throw new Refusal(400, 'Rollcall has no "consul exec"; use SSH, or an event with a watch');
  if (tag !== '' && service === '') throw new Refusal(400, 'Cannot provide tag filter without service filter');
  if (payload.length > payloadBytesMax) throw new Refusal(413, `an event has at most ${payloadBytesMax} bytes`);
  const event = { name, payload: payload.toString('base64'), node, service, tag };
  filterOf(event);
  return event;
}

/** As many as an agent of Consul keeps. */
export const eventsMax = 256;
const timeoutMs = 5_000;
/** Within etcd's limit for the operations of a transaction. */
const removalsMax = 100;

/**
 * Writes an event, and deletes the oldest ones beyond the limit. Each writer deletes only what is too old in its own
 * view, so writers need not wait for each other, and the next one finishes what another has left. `bits` are random.
 * Rejects with the error of the cluster; the event may then have been written.
 */
export async function fireEvent(service: Service, event: UserEvent, bits: bigint): Promise<FiredEvent> {
  const [key, value] = [eventKey(bits), JSON.stringify(event)];
  const all = get({ ...eventRecords.range, keysOnly: true });
  const request = TxnRequest.create({ success: [put(key, value), all] });
  const { header, responses } = await service.txn(request, outgoingCall({ timeoutMs }));
  const newestFirst = responses[1]!.responseRange!.kvs.toSorted((a, b) => b.modRevision - a.modRevision);
  const success = newestFirst
    .slice(eventsMax)
    .slice(-removalsMax)
    .map((kv) => remove(kv.key));
  if (success.length > 0) {
    // The event is written, and the next one deletes what stays.
    await Promise.resolve(service.txn(TxnRequest.create({ success }), outgoingCall({ timeoutMs }))).catch(() => {});
  }
  return parseEvent(key, value, header!.revision)!;
}
