// Reads of the registry for client commands whose user has no credentials for the cluster. The agent reads
// with its own, and answers what the token may see (access/acl/visible-registry.ts).

import type { Context } from 'koa';
import { leaseJson, type ReaderFacts, rangeJson, readPaths, statusHeader } from '../../access/acl/command-reads.ts';
import { toRead, wholeCatalog } from '../../access/acl/rights.ts';
import { reads } from '../../access/acl/route-needs.ts';
import type { Sees } from '../../access/acl/visible-records.ts';
import { visibleRegistry } from '../../access/acl/visible-registry.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import type { Call } from '../../common/wire/api/call.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { ApiError } from '../../common/wire/api/status.ts';
import type { ListedAddress } from '../../network/virtual/listed-addresses.ts';
import { foreignLayoutsOf } from '../../registry/catalog/foreign-options.ts';
import { Refusal } from '../refusal.ts';
import { callerOf } from '../requests/caller.ts';
import { datacenterIn, otherDatacenter } from '../requests/other-datacenters.ts';
import { first } from '../requests/read-query.ts';
import { clientOf } from '../requests/request-holder.ts';

/** Requests in progress. A command makes up to six at once. */
const requestsMax = 64;
const keysMax = 1_000;
/** A page ends with the key that exceeds this. */
const pageBytes = 2 * 1024 * 1024;
const timeoutMs = 10_000;

export interface CommandRoutesOptions {
  readonly clock: Clock;
  readonly datacenter: string;
  readonly limitList?: LimitList | undefined;
  readonly values: Omit<ReaderFacts, 'hidesKeys' | 'isFiltered'>;
  readonly service: Service;
  /** Rejects with a Refusal if there is no way into that datacenter. */
  readonly remote: (datacenter: string) => Promise<Service>;
  readonly virtualAddresses: () => Promise<readonly ListedAddress[]>;
}

export function addCommandRoutes(router: Routes, options: CommandRoutesOptions): void {
  const { clock, values } = options;
  const layouts = foreignLayoutsOf(values);
  const running = new FairShare({ name: 'reads for commands', max: requestsMax });
  options.limitList?.add(running);

  const sightOf = (context: Context, datacenter?: string): Sees => {
    const { may, sees } = callerOf(context).view();
    // The rules ask for everything only to choose how much of a record to show, which is no denial to report.
    return (need) => (need.isTree ? may : sees)({ datacenter, ...need });
  };
  const registryOf = async (context: Context): Promise<Service> => {
    const other = otherDatacenter(datacenterIn(context.query), options.datacenter);
    if (other === undefined) return visibleRegistry(options.service, sightOf(context), layouts);
    return visibleRegistry(await options.remote(other), sightOf(context, other));
  };
  const add = (path: string, answer: (context: Context, call: Call) => Promise<string>): void => {
    router.get(path, reads('per row'), async (context) => {
      const release = running.take(clientOf(context));
      if (release === undefined) {
        context.set('Retry-After', '1');
        throw new Refusal(429, `this agent already reads the registry for ${requestsMax} requests`);
      }
      const call = outgoingCall({ timeoutMs });
      const deadline = clock.after(timeoutMs, () => call.cancel());
      context.res.once('close', () => call.cancel());
      try {
        context.body = await answer(context, call);
        context.type = 'json';
      } catch (error) {
        if (error instanceof Refusal) throw error;
        if (error instanceof ApiError) context.set(statusHeader, String(error.status));
        throw new Refusal(500, messageOf(error));
      } finally {
        release();
        deadline.cancel();
      }
    });
  };

  add(readPaths.facts, async (context) => {
    const { goZeroKeys, grpcPrefix, kratosPrefix, skydnsPrefix, zone } = values;
    const isFiltered = !wholeCatalog.every(sightOf(context));
    const hidesKeys = !sightOf(context)({ ...toRead('key'), isTree: true });
    const facts: ReaderFacts = { zone, goZeroKeys, grpcPrefix, kratosPrefix, skydnsPrefix, isFiltered, hidesKeys };
    return JSON.stringify(facts);
  });
  add(readPaths.range, async (context, call) => {
    const request = rangeIn(context.query);
    return rangeJson.stringify(withinBytes(await (await registryOf(context)).range(request, call)));
  });
  add(readPaths.lease, async (context, call) => {
    const id = BigInt.asIntN(
      64,
      BigInt(`0x${parameter(context.query, 'id', /^[0-9a-f]{1,16}$/, 'a lease id in hex')}`),
    );
    const registry = await registryOf(context);
    return leaseJson.stringify(await registry.leaseTimeToLive(m.LeaseTimeToLiveRequest.create({ id }), call));
  });
  add(readPaths.virtual, async (context) => {
    const addresses = await options.virtualAddresses();
    const { sees } = callerOf(context).view();
    return JSON.stringify(
      addresses.filter((it) => sees(toRead(it.isQuery ? 'query' : 'service', it.service, it.datacenter))),
    );
  });
}

function rangeIn(query: Context['query']): m.RangeRequest {
  const bytes = (name: string, pattern: RegExp): Buffer =>
    Buffer.from(parameter(query, name, pattern, 'a key in hex'), 'hex');
  const number = (name: string): number => Number(parameter(query, name, /^\d{0,15}$/, 'a whole number'));
  return m.RangeRequest.create({
    key: bytes('key', /^(?:[0-9a-f]{2})+$/),
    rangeEnd: bytes('end', /^(?:[0-9a-f]{2})*$/),
    limit: Math.min(keysMax, number('limit') || keysMax),
    revision: number('revision'),
    keysOnly: query.keys !== undefined,
    sortOrder: query.reverse === undefined ? m.RangeRequestSortOrder.NONE : m.RangeRequestSortOrder.DESCEND,
  });
}

function parameter(query: Context['query'], name: string, pattern: RegExp, expected: string): string {
  const text = first(query[name]) ?? '';
  if (!pattern.test(text)) throw new Refusal(400, `Invalid query parameter: "${name}": expected ${expected}`);
  return text;
}

function withinBytes(page: m.RangeResponse): m.RangeResponse {
  let bytes = 0;
  for (const [index, { key, value }] of page.kvs.entries()) {
    if (bytes > pageBytes) return { ...page, kvs: page.kvs.slice(0, index), more: true };
    bytes += key.length + value.length;
  }
  return page;
}
