// Looks up the host names that instances have instead of addresses: as other programs on this
// machine do, and at the recursors if that finds nothing.

import { isIP } from 'node:net';
import { lateLibraries } from '../../common/runtime/late-libraries.ts';
import type { HostLookup } from '../../registry/resolve/host-addresses.ts';
import { RecordType } from '../wire/protocol.ts';
import { type ForeignQuestion, ownQuestion, type Reply } from './upstream-query.ts';

const addressTypes = [
  { type: RecordType.A, family: 4 },
  { type: RecordType.AAAA, family: 6 },
] as const;

/** `ask` resolves to undefined if no recursor has an answer. */
export function withRecursors(
  system: HostLookup,
  ask: (question: ForeignQuestion) => Promise<Reply | undefined>,
): HostLookup {
  return async (host) => {
    const known = await system(host).catch(() => []);
    if (known.length > 0) return known;
    const found = await Promise.all(
      addressTypes.map(async (kind) => {
        const reply = await ask(ownQuestion(host, kind.type));
        return reply === undefined ? undefined : addressesIn(reply, kind);
      }),
    );
    const addresses = found.flatMap((each) => each ?? []);
    if (addresses.length === 0 && found.includes(undefined)) throw new Error('no recursor has an answer');
    return addresses;
  };
}

function addressesIn({ octets }: Reply, { type, family }: (typeof addressTypes)[number]): string[] {
  // The counts of AUTHORITY and ADDITIONAL become 0: only the answers matter.
  const { answers } = lateLibraries.dns2().Packet.parse(Buffer.from(octets).fill(0, 8, 12));
  return answers.flatMap(({ type: found, address = '' }) =>
    found === type && isIP(address) === family ? address : [],
  );
}
