// Looks up the host names that instances have instead of addresses: as other programs on this
// machine do, and at the recursors if that finds nothing.

import type { HostLookup } from '../../registry/catalog/host-addresses.ts';
import { nameFromText } from '../name.ts';
import { classIn, RecordType } from '../protocol.ts';
import type { ForeignQuestion, Reply } from './upstream-query.ts';

const addressTypes = [
  { type: RecordType.A, dataOctets: 4 },
  { type: RecordType.AAAA, dataOctets: 16 },
] as const;

/** `ask` resolves to undefined if no recursor has an answer. */
export function withRecursors(
  system: HostLookup,
  ask: (question: ForeignQuestion) => Promise<Reply | undefined>,
): HostLookup {
  return async (host) => {
    const known = await system(host).catch(() => []);
    if (known.length > 0) return known;
    const name = Buffer.from(nameFromText(host), 'latin1');
    const found = await Promise.all(
      addressTypes.map(async (kind) => {
        const octets = Buffer.concat([name, Buffer.of(0, 0, kind.type, 0, classIn)]);
        const reply = await ask({ octets, type: kind.type, dnssecOk: false, checkingDisabled: false });
        return reply === undefined ? undefined : addressesIn(reply, kind);
      }),
    );
    const addresses = found.flatMap((each) => each ?? []);
    if (addresses.length === 0 && found.includes(undefined)) throw new Error('no recursor has an answer');
    return addresses;
  };
}

/** A record has its type 4 octets before its TTL, and its data 6 octets after it. */
function addressesIn(reply: Reply, { type, dataOctets }: (typeof addressTypes)[number]): string[] {
  return reply.ttlOffsets.slice(0, reply.answers).flatMap((at, index) => {
    const data = reply.octets.subarray(at + 6, reply.ends[index]);
    return reply.octets.readUInt16BE(at - 4) === type && data.length === dataOctets ? [addressText(data)] : [];
  });
}

function addressText(octets: Buffer): string {
  if (octets.length === 4) return octets.join('.');
  return Array.from({ length: 8 }, (_, group) => octets.readUInt16BE(2 * group).toString(16)).join(':');
}
