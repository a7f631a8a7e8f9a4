// The routes through which client commands read the registry from the agent of their host, as both sides
// know them. Ranges and leases are answered with etcd's JSON.

import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { jsonMapping, messageTypeOf } from '../../common/wire/api/json.ts';
import type { ForeignValues } from '../../registry/catalog/foreign-options.ts';

export const readPaths = {
  /** A `ReaderFacts`. */
  facts: '/v1/rollcall/registry',
  /** `key` and `end` in hex, `limit`, `revision`, `reverse`, `keys`, and `dc`. */
  range: '/v1/rollcall/registry/range',
  /** `id` in hex, and `dc`. */
  lease: '/v1/rollcall/registry/lease',
  /** A list of `ListedAddress`. */
  virtual: '/v1/rollcall/registry/virtual',
} as const;

/** With status 500: the gRPC status with which the cluster has refused the agent. */
export const statusHeader = 'x-rollcall-status';

/** What root's commands take from the settings of the host, and what the ACLs mean for the client. */
export const readerFactsSchema = v.object({
  zone: field.string,
  skydnsPrefix: field.string,
  grpcPrefix: field.string,
  kratosPrefix: field.string,
  goZeroKeys: field.list(v.string()),
  /** The ACLs are enforced, and the token may not read all services and nodes. */
  isFiltered: v.boolean(),
  /** The same for Consul's keys. Agents up to 0.6.0 do not say. */
  hidesKeys: v.optional(v.boolean()),
}) satisfies field.Field<ForeignValues>;
export type ReaderFacts = field.Value<typeof readerFactsSchema>;

export const rangeJson = jsonMapping(messageTypeOf(m.RangeResponse));
export const leaseJson = jsonMapping(messageTypeOf(m.LeaseTimeToLiveResponse));
