// The rows of Consul's catalog and health endpoints, as far as the bridge reads them.

import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import { expected } from '../../common/runtime/json-in.ts';
import { processOf } from '../../registry/records/drains/drained-instances.ts';
import type { CheckStatus } from '../../registry/records/instances/instance.ts';

const meta = field.omittable(field.dictionary(v.string()));

export const consulNodeSchema = v.object({
  ID: field.optionalString,
  Node: v.string(),
  Address: field.string,
  Datacenter: field.optionalString,
  TaggedAddresses: meta,
  Meta: meta,
});
export type ConsulNode = field.Value<typeof consulNodeSchema>;

export const consulCheckSchema = v.object({
  Node: v.string(),
  CheckID: field.string,
  Name: field.optionalString,
  Status: field.string,
  Notes: field.optionalString,
  Output: field.optionalString,
  Type: field.optionalString,
  /** Both are empty for a check of the node. */
  ServiceID: field.string,
  ServiceName: field.string,
  ModifyIndex: field.number,
});
export type ConsulCheck = field.Value<typeof consulCheckSchema>;

export const consulServiceSchema = v.object({
  ID: v.string(),
  Service: field.string,
  Address: field.optionalString,
  Port: field.optionalNumber,
  Ports: field.omittable(
    v.array(v.object({ Name: field.string, Port: field.number, Default: field.omittable(v.boolean()) })),
  ),
  Tags: field.omittable(v.array(v.string())),
  Meta: meta,
  Weights: field.omittable(v.object({ Passing: field.number, Warning: field.number })),
  TaggedAddresses: field.omittable(field.dictionary(v.object({ Address: field.string, Port: field.number }))),
});

/** A row of `health/service`. */
export const consulEntrySchema = v.object({
  Node: consulNodeSchema,
  Service: consulServiceSchema,
  Checks: v.array(consulCheckSchema),
});
export type ConsulEntry = field.Value<typeof consulEntrySchema>;

/** Consul stores any text as a status. Its DNS leaves out only `critical`, and `?passing` all others too. */
export function statusOf({ Status }: Pick<ConsulCheck, 'Status'>): CheckStatus {
  return Status === 'passing' || Status === 'critical' ? Status : 'warning';
}

export function healthOf({ Checks }: ConsulEntry): CheckStatus {
  const statuses = Checks.map(statusOf);
  return statuses.includes('critical') ? 'critical' : statuses.includes('warning') ? 'warning' : 'passing';
}

export function processOfEntry({ Node, Service }: ConsulEntry): string {
  return processOf({ node: Node.Node, id: Service.ID });
}

/** Throws unless the answer is a list of such rows. */
export function rowsOf<Row>(schema: field.Field<Row>, value: unknown): readonly Row[] {
  return expected(v.array(schema), value, 'a list');
}
