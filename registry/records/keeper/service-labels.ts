// The indexes that the keeper writes for readers that follow a part of the registry: service names, their DNS labels,
// and addresses. A reader watches only the labels that it uses, so its cost does not grow with the number of services.
//
//     registry/labels/web        {"names":["Web","web"],"decided":120,"deleted":118}
//     registry/label-hashes/2b   four characters for each label that falls into this bucket

import * as v from 'valibot';
import { prefixRange } from '../../../common/client/prefix-range.ts';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import type { RequestOp, ResponseOp } from '../../../common/wire/api/generated/messages.ts';
import { get } from '../../../common/wire/api/txn.ts';
import { declareKey, declareRecord } from '../declaration.ts';
import { overwritten, ownedBy } from '../lifetimes.ts';
import { slotMark } from '../names/dns-label.ts';

const withService = ownedBy('the service or address that the key indexes');

/** The state of the services that have one DNS label. */
export const labelRecords = declareRecord({
  key: 'registry/labels/LABEL',
  description:
    'the `names` of the services with this DNS label, and the revision up to which the keeper has `decided` about their deleted instances',
  writers: ['keeper'],
  lifetime: withService,
  schema: v.object({
    /** The services that have this label. */
    names: v.array(v.string()),
    /** The keeper has dealt with all changes of these services up to this revision. */
    decided: v.number(),
    /** The revision of the latest deletion of one of their instances; 0 if none is known. */
    deleted: v.number(),
    /** An instance that was deleted may be held or back. Otherwise, all up to `decided` are gone. */
    mustAsk: field.optionalFlag,
  }),
  unreadable: 'absent',
});
export type LabelRecord = RecordOf<typeof labelRecords>;

/** A bucket of hashes, which tells a reader without a request that a label does not exist. */
export const labelHashRecords = declareKey({
  key: 'registry/label-hashes/NN',
  description: 'four characters for each label',
  writers: ['keeper'],
  lifetime: overwritten,
  encoding: 'text',
});

/** The directory of service names. Partial readers of version 0.2 follow it instead of the labels. */
export const serviceNameRecords = declareKey({
  key: 'registry/names/SERVICE',
  description: 'the service has an instance or a hold, or is undecided; the bare prefix marks the list as whole',
  writers: ['keeper'],
  lifetime: withService,
  encoding: 'empty',
});

/** An address hint (`hintsPrefix`). */
export const addressRecords = declareKey({
  key: 'registry/addresses/HEX/KEY',
  description: 'the record at `KEY` has this address; instances at the address of their node have no such key',
  writers: ['keeper'],
  lifetime: withService,
  encoding: 'empty',
});

const bucketBits = 6;
const hashChars = 4;

/** Together they have 30 bits, so one of 100,000 unknown names looks like one of 10,000 services. */
export function hashOfLabel(label: string): { readonly bucket: string; readonly hash: string } {
  const bits = Buffer.alloc(4);
  bits.writeInt32BE(slotMark(label));
  return { bucket: (bits[3]! % 2 ** bucketBits).toString(16).padStart(2, '0'), hash: bits.toString('base64url', 0, 3) };
}

export function formatBucket(labels: Iterable<string>): string {
  return Array.from(labels, (label) => hashOfLabel(label).hash)
    .sort()
    .join('');
}

export function bucketHas(value: string, hash: string): boolean {
  for (let at = value.indexOf(hash); at !== -1; at = value.indexOf(hash, at + 1)) if (at % hashChars === 0) return true;
  return false;
}

/**
 * The directory of service names: one empty key for each service that has instances, written by the keeper. It changes
 * only when a service appears or disappears. The keeper derives the labels from it (service-labels.ts). Partial
 * readers of version 0.2 follow it instead of those. Asks whether there is a key with this prefix.
 */
export function anyKeyBelow(prefix: string | Buffer): RequestOp {
  return get({ ...prefixRange(prefix), limit: 1, keysOnly: true });
}

export function hasKey({ responseRange }: ResponseOp): boolean {
  return (responseRange?.kvs.length ?? 0) > 0;
}

/**
 * Where to look for what is registered at an IP address, for reverse DNS on readers that follow a part of the
 * registry. The keeper writes an empty key for each node, and for each instance that has an address of its own.
 * Readers check the record, so a hint that is outdated does no harm.
 *
 *     registry/addresses/0a000005/nodes/host-a
 *     registry/addresses/0a010007/services/web/host-a~web-1~5euixe16
 *
 * `address` has 4 or 16 octets. Each key is followed by that of a record, without `prefix`.
 */
export function hintsPrefix(address: Buffer, prefix: string): string {
  return `${addressRecords.under(prefix).prefix}${address.toString('hex')}/`;
}
