// SVCB and HTTPS records (RFC 9460): one record says where an instance listens, which protocols it
// speaks (ALPN) and what its addresses are. Browsers ask for HTTPS records, and then use https for
// every URL of that name. So only instances that speak TLS have them.

import type { InstanceEntry } from '../../registry/catalog/selection.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { protocolOf } from '../../registry/records/instances/named-ports.ts';
import { isAtPort } from '../../registry/records/instances/port-views.ts';
import type { Name } from '../wire/name.ts';
import { RecordType } from '../wire/protocol.ts';
import { octetsOf } from './addresses.ts';
import type { AnswerRecords } from './answer.ts';
import { instancesName, listening, octetsRecord, type Subject, targetOf, ttlOf } from './service-records.ts';
import { type Drawn, drawnAmong } from './split-records.ts';

/** RFC 9460 section 14.3.2. */
const Parameter = { ALPN: 1, NO_DEFAULT_ALPN: 2, PORT: 3, IPV4HINT: 4, IPV6HINT: 6 } as const;

/** The ALPN ids of protocols in the registry. */
const alpnIds: Readonly<Record<string, string>> = {
  http: 'http/1.1',
  https: 'http/1.1',
  http2: 'h2',
  h2: 'h2',
  grpc: 'h2',
  http3: 'h3',
  h3: 'h3',
};
/** Protocols that always use TLS. */
const secureProtocols = new Set(['https', 'h2', 'http3', 'h3']);

/** Every HTTPS server speaks this, unless its record says otherwise. */
const defaultAlpn = 'http/1.1';

export function bindingRecords({ sources, name, selection }: Subject, type: number): AnswerRecords {
  const { split, traits } = selection;
  const above = instancesName(sources.zone, selection);
  const all = listening(sources.zone, selection);
  const hasRecord = ({ instance }: InstanceEntry): boolean => type !== RecordType.HTTPS || isSecure(instance);
  const chosen: Drawn =
    split === undefined
      ? { members: all.filter(hasRecord), isTiered: traits.isTiered }
      : drawnAmong(all, split, hasRecord);
  const ttl = chosen.sides === undefined ? ttlOf(sources.zone, selection) : 0;
  return {
    ...chosen,
    recordsOf({ instance }) {
      const target = targetOf(instance, above);
      const addresses = octetsOf(sources, instance.address) ?? [];
      const octets = bindingData({ instance, target, addresses, isHttps: type === RecordType.HTTPS });
      const glue = addresses.map((each) => octetsRecord(target, each, ttl));
      const share = { priority: instance.priority, weight: instance.weight };
      return [{ record: { name, type, ttl, data: { kind: 'octets', octets } }, glue, share }];
    },
  };
}

function isSecure(instance: Instance): boolean {
  return secureProtocols.has(instance.protocol) || declaredAlpn(instance) !== undefined;
}

/** The metadata describes the default port. Another one may well be without TLS. */
function declaredAlpn(instance: Instance): string | undefined {
  const { alpn } = instance.meta;
  return alpn !== undefined && isAtPort(instance) ? alpn : undefined;
}

/** The metadata `alpn=h2,http/1.1` overrides the protocol. */
function alpnOf(instance: Instance): readonly string[] {
  const ids = declaredAlpn(instance)
    ?.split(',')
    .map((id) => id.trim()) ?? [alpnIds[protocolOf(instance)] ?? ''];
  return [...new Set(ids)].filter((id) => id !== '' && Buffer.byteLength(id) <= 255);
}

interface Binding {
  readonly instance: Instance;
  readonly target: Name;
  readonly addresses: readonly Buffer[];
  readonly isHttps: boolean;
}

function bindingData({ instance, target, addresses, isHttps }: Binding): Buffer {
  const alpn = alpnOf(instance);
  const hints = (octets: number) => Buffer.concat(addresses.filter(({ length }) => length === octets));
  // In ascending order of their numbers (RFC 9460 section 2.2).
  const parameters: readonly (readonly [number, Buffer | undefined])[] = [
    [Parameter.ALPN, alpn.length === 0 ? undefined : Buffer.concat(alpn.map(characterString))],
    [
      Parameter.NO_DEFAULT_ALPN,
      isHttps && alpn.length > 0 && !alpn.includes(defaultAlpn) ? Buffer.alloc(0) : undefined,
    ],
    [Parameter.PORT, uint16(instance.port)],
    [Parameter.IPV4HINT, nonEmpty(hints(4))],
    [Parameter.IPV6HINT, nonEmpty(hints(16))],
  ];
  return Buffer.concat([
    // 0 would mean an alias.
    uint16(Math.min(instance.priority + 1, 0xffff)),
    Buffer.from(target, 'latin1'),
    Buffer.of(0),
    ...parameters.flatMap(([key, value]) => (value === undefined ? [] : [uint16(key), uint16(value.length), value])),
  ]);
}

function characterString(text: string): Buffer {
  const octets = Buffer.from(text);
  return Buffer.concat([Buffer.of(octets.length), octets]);
}

function nonEmpty(octets: Buffer): Buffer | undefined {
  return octets.length === 0 ? undefined : octets;
}

function uint16(value: number): Buffer {
  return Buffer.of(value >>> 8, value & 0xff);
}
