// The text of a saved copy of the registry: first a header in JSON, then a line for each instance
// and node. The value is in the form in which agents store it, which every version reads, so a copy
// is still good after an upgrade. In front of it is the rest, also in JSON, and a tab:
//
//     {"key":"/rollcall/services/web/web-1","created":5,"modified":9,…}<tab>{"service":"web",…}

import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import { savedTimeSchema } from '../../common/runtime/disk/data-home.ts';
import { parseJson } from '../../common/runtime/json-in.ts';
import type { CatalogEntry } from '../catalog/stored-entries.ts';
import { formatInstance } from '../records/instances/instance.ts';
import { parseInstanceValue } from '../records/instances/instance-value.ts';
import { formatNode, parseNodeValue } from '../records/nodes/node.ts';

/** Increases when older versions could misread a copy. They would take a part for the whole. */
export const copyFormats = { whole: 1, part: 2 } as const;

export const copyHeaderSchema = v.object({
  format: v.number(),
  /** In hex; empty if unknown. */
  clusterId: v.string(),
  /** Where the cluster was found. */
  endpoints: v.array(v.string()),
  /** Those of the key layouts. */
  prefixes: v.array(v.string()),
  /** The labels of the services in use; none with `--follow all`. */
  used: field.optional(v.array(v.string())),
  /** Datacenters and policies. */
  routing: field.optional(v.array(v.tuple([v.string(), v.string()]))),
  /** The labels of the services that had been read, and had no instances. */
  empty: field.optional(v.array(v.string())),
  revision: v.number(),
  savedAt: savedTimeSchema,
  /** How long before `savedAt` the registry was last in sync with the cluster. */
  ageMs: v.number(),
});
export type CopyHeader = field.Value<typeof copyHeaderSchema>;

/** A service and a slot for an instance, a name for a node. */
const lineStartSchema = v.object({
  key: v.string(),
  created: v.number(),
  modified: v.number(),
  name: field.optionalString,
  service: field.optionalString,
  slot: field.optionalString,
  /** What the value of an instance lacks. */
  hold: field.optional(v.object({ sinceMs: v.number(), untilMs: v.number(), reason: v.string() })),
  ttlSeconds: field.optionalNumber,
});
type LineStart = field.Value<typeof lineStartSchema>;

/** A line without its end. Entries of another datacenter get back the addresses that they have there. */
export function formatEntry({ key, createRevision, modRevision, reading }: CatalogEntry): string {
  const start: LineStart = { key, created: createRevision, modified: modRevision };
  if (reading.kind === 'node') {
    const { address, lanAddress = address, name } = reading.node;
    return `${JSON.stringify({ ...start, name })}\t${formatNode({ ...reading.node, address: lanAddress })}`;
  }
  const { service, slot, hold, lanPlace, ttlSeconds } = reading.instance;
  const value = formatInstance({ ...reading.instance, ...lanPlace });
  return `${JSON.stringify({ ...start, service, slot, hold, ttlSeconds })}\t${value}`;
}

/** Undefined if this version cannot read the entry. */
export function parseEntry(line: string): CatalogEntry | undefined {
  const tab = line.indexOf('\t');
  const start = parseJson(lineStartSchema, line.slice(0, tab));
  const { key, created, modified, name, service = '', slot = '', hold, ttlSeconds } = start;
  const value = line.slice(tab + 1);
  const revisions = { key, createRevision: created, modRevision: modified };
  if (name !== undefined) {
    const parsed = parseNodeValue(value, name);
    return 'problem' in parsed ? undefined : { ...revisions, reading: { kind: 'node', node: parsed.node } };
  }
  const parsed = parseInstanceValue(value, { service, id: slot });
  if ('problem' in parsed) return undefined;
  const more = { ...(hold === undefined ? {} : { hold }), ...(ttlSeconds === undefined ? {} : { ttlSeconds }) };
  return { ...revisions, reading: { kind: 'instance', instance: { ...parsed.instance, ...more } } };
}
