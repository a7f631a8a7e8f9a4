// Key layouts of other systems, each enabled by its prefix, so that existing registrations in an
// etcd are found without changes: SkyDNS (CoreDNS, registrator, external-dns), etcd's gRPC naming
// (clientv3/naming), go-zero and Kratos. We only read them and never write to them.

import { jsonIn } from '../../../common/runtime/json-in.ts';
import { isMapping } from '../../../common/runtime/parsed-values.ts';
import { instanceBytesMax } from '../instances/instance.ts';
import { type ParsedInstance, parseHostPort, parseInstanceValue } from '../instances/instance-value.ts';
import { quoted } from '../names/dns-label.ts';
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
      const fields = jsonObject(value);
      if (typeof fields === 'string') return { kind: 'problem', problem: fields };
      // A TXT record, such as those in which external-dns notes what it owns.
      if (!fields.host && typeof fields.text === 'string') return { kind: 'other' };
      const reading = skydnsInstance(fields, { service, id: [leaf, ...above].join('-'), tags: above });
      return instanceReading(withSlot(reading, [leaf, ...above].join('/')));
    },
  };
}

interface SkydnsEndpoint {
  readonly service: string;
  readonly id: string;
  readonly tags: readonly string[];
}

function skydnsInstance(fields: Record<string, unknown>, { service, id, tags }: SkydnsEndpoint): ParsedInstance {
  const { host, port, priority, weight, text, ttl, group } = fields;
  const mapped = {
    address: scalar(host),
    port: scalar(port),
    // CoreDNS's defaults for absent and zero values.
    priority: priority === undefined || priority === 0 ? 10 : scalar(priority),
    weight: weight === undefined || weight === 0 ? 100 : scalar(weight),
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
  const ownName = lastPart(prefix) ?? 'grpc';
  return {
    name: 'grpc',
    prefix,
    read(key, value): Reading {
      const parts = key
        .slice(prefix.length)
        .split('/')
        .filter((part) => part !== '');
      const id = parts.at(-1) ?? '';
      // Some programs put the address into the target as well: `NAME/ADDR/ADDR`.
      const serviceAt = parts.at(-2) === id && id.includes(':') ? -3 : -2;
      const service = parts.at(serviceAt) ?? ownName;
      const problem = segmentProblem('service', service) ?? segmentProblem('instance id', id);
      if (problem !== undefined) return { kind: 'problem', problem };
      const fields = jsonObject(value);
      if (typeof fields === 'string') return { kind: 'problem', problem: fields };
      // Op 1 is Delete (naming.Update), so the record declares itself deleted.
      if (fields.op === 1) return { kind: 'other' };
      const place = parts
        .slice(0, -1)
        .filter((_, index) => index !== parts.length + serviceAt)
        .join('/');
      return instanceReading(withSlot(grpcInstance(fields, service, id), place === '' ? id : `${place}/${id}`));
    },
  };
}

function grpcInstance(fields: Record<string, unknown>, service: string, id: string): ParsedInstance {
  const address = fields.addr;
  if (typeof address !== 'string') return { problem: 'field Addr is missing; expected "host:port"' };
  const place = parseHostPort(address);
  if ('problem' in place) return { problem: `field Addr: ${quoted(address)} is not host:port` };
  const metadata = fields.metadata;
  const meta = metadata === undefined || metadata === null ? {} : { metadata: asText(metadata) };
  return parseInstanceValue(JSON.stringify({ ...place, protocol: 'grpc', meta }), { service, id });
}

/**
 * go-zero: `<key>/<lease or id>` has the value `host:port`. The keys share no prefix, so each is a
 * layout, and its last part is the service.
 */
export function goZeroLayout(prefix: string): KeyLayout {
  const service = lastPart(prefix) ?? 'go-zero';
  return {
    name: 'go-zero',
    prefix,
    read(key, value): Reading {
      const id = key.slice(prefix.length);
      const problem = segmentProblem('service', service) ?? segmentProblem('instance id', id);
      if (problem !== undefined) return { kind: 'problem', problem };
      const place = value.length > instanceBytesMax ? undefined : parseHostPort(value.toString().trim());
      if (place === undefined || 'problem' in place) return { kind: 'problem', problem: 'value is not host:port' };
      const parsed = parseInstanceValue(JSON.stringify({ ...place, protocol: 'grpc' }), { service, id });
      return instanceReading(withSlot(parsed, `${prefix}${id}`));
    },
  };
}

/**
 * Kratos: `<prefix><name>/<id>` has `{"version":…,"endpoints":["grpc://host:port"]}`.
 * A key is one instance, at its HTTP endpoint or else its first one. Meta has all of them:
 * `grpc_endpoint`.
 */
export function kratosLayout(prefix: string): KeyLayout {
  return {
    name: 'kratos',
    prefix,
    read(key, value): Reading {
      const [service = '', ...rest] = key.slice(prefix.length).split('/');
      const id = rest.join('/');
      const problem = segmentProblem('service', service) ?? segmentProblem('instance id', id);
      if (problem !== undefined) return { kind: 'problem', problem };
      const fields = jsonObject(value);
      if (typeof fields === 'string') return { kind: 'problem', problem: fields };
      return instanceReading(kratosInstance(fields, service, id));
    },
  };
}

function kratosInstance(fields: Record<string, unknown>, service: string, id: string): ParsedInstance {
  const endpoints = (Array.isArray(fields.endpoints) ? fields.endpoints : []).flatMap((text: unknown) => {
    const [, scheme, authority = ''] = /^([a-z]{1,16}):\/\/([^/?#]*)/.exec(typeof text === 'string' ? text : '') ?? [];
    const place = parseHostPort(authority);
    return scheme === undefined || 'problem' in place ? [] : { scheme, authority, place };
  });
  const chosen = endpoints.find(({ scheme }) => scheme.startsWith('http')) ?? endpoints[0];
  if (chosen === undefined) return { problem: 'field endpoints has no URL such as grpc://host:port' };
  const { metadata, version } = fields;
  const own = typeof metadata === 'object' && metadata !== null ? Object.entries(metadata) : [];
  const meta = Object.fromEntries([
    ...own.map(([name, content]) => [name, asText(content)]),
    ...(typeof version === 'string' && version !== '' ? [['version', version]] : []),
    ...endpoints.toReversed().map(({ scheme, authority }) => [`${scheme}_endpoint`, authority]),
  ]);
  // Its balancers take the weight from there.
  const weight = /^[1-9]\d{0,3}$/.test(meta.weight ?? '') ? Number(meta.weight) : undefined;
  return parseInstanceValue(JSON.stringify({ ...chosen.place, protocol: chosen.scheme, meta, weight }), {
    service,
    id,
  });
}

/** A wrong value need not be kept, and could be nested too deeply to be written again. */
function scalar(value: unknown): unknown {
  return typeof value === 'object' ? {} : value;
}

function lastPart(prefix: string): string | undefined {
  return prefix.split('/').findLast((part) => part !== '');
}

function asText(value: unknown): string {
  try {
    return typeof value === 'string' ? value : JSON.stringify(value);
  } catch {
    return '(nested too deeply)';
  }
}

/**
 * The value as a JSON object, or the reason why it is not one. As in Go, the case of names does not
 * matter, and null is no value.
 */
function jsonObject(value: Buffer): Record<string, unknown> | string {
  if (value.length > instanceBytesMax) return `value has ${value.length} bytes, more than ${instanceBytesMax}`;
  const parsed = jsonIn(value);
  if (parsed === undefined) return 'value is not valid JSON';
  if (!isMapping(parsed)) return 'value is JSON but not an object';
  const given = Object.entries(parsed).filter(([, content]) => content !== null);
  return Object.fromEntries(given.map(([name, content]) => [name.toLowerCase(), content]));
}

function withSlot(parsed: ParsedInstance, slot: string): ParsedInstance {
  return 'problem' in parsed ? parsed : { instance: { ...parsed.instance, slot } };
}

/** The problem with the field name of the layout: SkyDNS has `host` where we have `address`. */
function renamed(parsed: ParsedInstance, ours: string, theirs: string): ParsedInstance {
  return 'problem' in parsed ? { problem: parsed.problem.replace(ours, theirs) } : parsed;
}
