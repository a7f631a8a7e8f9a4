// Key layouts of other systems, each enabled by its prefix, so that existing registrations in an
// etcd are found without changes: SkyDNS (CoreDNS, registrator, external-dns) and etcd's gRPC
// naming (clientv3/naming). We only read them and never write to them.

import { messageOf } from '../../common/runtime/error-text.ts';
import { quoted } from './dns-label.ts';
import { instanceBytesMax } from './instance.ts';
import { type ParsedInstance, parseHostPort, parseInstanceValue } from './instance-value.ts';
import { instanceReading, type KeyLayout, type Reading, segmentProblem } from './key-layout.ts';

/** How many labels there may be between the prefix and the last part of a key. */
const skydnsDepthMax = 16;

/**
 * SkyDNS stores `1.rails.production.east.skydns.local` under
 * `/skydns/local/skydns/east/production/rails/1`. The last label is the id, the one before it the
 * service, and those above become tags, the nearest first: with the prefix `/skydns/local/skydns/`,
 * that key is instance `1` of `rails`, with the tags `production` and `east`. SkyDNS ids are unique
 * only below their parent, so ours include the tags: `1-production-east`. Slashes keep the slot
 * unambiguous.
 */
export function skydnsLayout(prefix: string): KeyLayout {
  return {
    name: 'skydns',
    prefix,
    read(key, value) {
      const labels = key.slice(prefix.length).split('/').reverse();
      const [leaf = '', service = leaf, ...above] = labels;
      const problem =
        labels.length > skydnsDepthMax
          ? `key has ${labels.length} labels under the prefix, more than ${skydnsDepthMax}`
          : labels.map((label) => segmentProblem('label', label)).find((found) => found !== undefined);
      if (problem !== undefined) return { kind: 'problem', problem };
      const reading = skydnsInstance(value, { service, id: [leaf, ...above].join('-'), tags: above });
      return instanceReading(withSlot(reading, [leaf, ...above].join('/')));
    },
  };
}

interface SkydnsPlace {
  readonly service: string;
  readonly id: string;
  readonly tags: readonly string[];
}

function skydnsInstance(value: Buffer, { service, id, tags }: SkydnsPlace): ParsedInstance {
  const fields = jsonObject(value);
  if (typeof fields === 'string') return { problem: fields };
  const { host, port, priority, weight, text, ttl, group } = fields;
  const mapped = {
    address: host,
    port,
    // CoreDNS's defaults for absent and zero values.
    priority: priority === undefined || priority === 0 ? 10 : priority,
    weight: weight === undefined || weight === 0 ? 100 : weight,
    meta: {
      ...(typeof text === 'string' && text !== '' ? { text } : {}),
      ...(typeof group === 'string' && group !== '' ? { group } : {}),
    },
    ttlSeconds: typeof ttl === 'number' && ttl > 0 ? Math.floor(ttl) : undefined,
    tags,
  };
  return renamed(parseInstanceValue(JSON.stringify(mapped), { service, id }), 'address', 'host');
}

/**
 * gRPC naming (etcd clientv3/naming/endpoints): `<target>/<anything>` has the value
 * `{"Op":0,"Addr":"host:port","Metadata":…}`. After the prefix, the last part of the key is the id,
 * and the one before it the service; if there is none, the service is the last part of the prefix
 * itself.
 */
export function grpcNamingLayout(prefix: string): KeyLayout {
  const ownName =
    prefix
      .split('/')
      .filter((part) => part !== '')
      .at(-1) ?? 'grpc';
  return {
    name: 'grpc',
    prefix,
    read(key, value): Reading {
      const parts = key
        .slice(prefix.length)
        .split('/')
        .filter((part) => part !== '');
      const id = parts.at(-1) ?? '';
      const service = parts.at(-2) ?? ownName;
      const problem = segmentProblem('service', service) ?? segmentProblem('instance id', id);
      if (problem !== undefined) return { kind: 'problem', problem };
      const fields = jsonObject(value);
      if (typeof fields === 'string') return { kind: 'problem', problem: fields };
      // Op 1 is Delete (naming.Update), so the record declares itself deleted.
      if (fields.Op === 1) return { kind: 'other' };
      const place = parts.slice(0, -2).join('/');
      return instanceReading(withSlot(grpcInstance(fields, service, id), place === '' ? id : `${place}/${id}`));
    },
  };
}

function grpcInstance(fields: Record<string, unknown>, service: string, id: string): ParsedInstance {
  const address = fields.Addr;
  if (typeof address !== 'string') return { problem: 'field Addr is missing; expected "host:port"' };
  const place = parseHostPort(address);
  if ('problem' in place) return { problem: `field Addr: ${quoted(address)} is not host:port` };
  const metadata = fields.Metadata;
  const meta = metadata === undefined || metadata === null ? {} : { metadata: asText(metadata) };
  return parseInstanceValue(JSON.stringify({ ...place, protocol: 'grpc', meta }), { service, id });
}

function asText(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

/** The value as a JSON object, or the reason why it is not one. */
function jsonObject(value: Buffer): Record<string, unknown> | string {
  if (value.length > instanceBytesMax) return `value has ${value.length} bytes, more than ${instanceBytesMax}`;
  try {
    const parsed: unknown = JSON.parse(value.toString());
    if (typeof parsed === 'object' && parsed !== null && !Array.isArray(parsed))
      return parsed as Record<string, unknown>;
    return 'value is JSON but not an object';
  } catch (error) {
    return `value is not valid JSON: ${messageOf(error)}`;
  }
}

function withSlot(parsed: ParsedInstance, slot: string): ParsedInstance {
  return 'problem' in parsed ? parsed : { instance: { ...parsed.instance, slot } };
}

/** The problem with the field name of the layout: SkyDNS has `host` where we have `address`. */
function renamed(parsed: ParsedInstance, ours: string, theirs: string): ParsedInstance {
  return 'problem' in parsed ? { problem: parsed.problem.replace(ours, theirs) } : parsed;
}
