// Stores the leases that this agent was granted, so that they are known after a restart. The next
// process treats the keys of the last one as its own: it moves those that it still wants and
// revokes the rest, instead of leaving stale keys until the TTL expires. The file is not essential:
// if it is lost or damaged, nothing else is. A copied data directory must not end the registrations
// of the original agent, so the journal is valid only in the home where it was written
// (data-home.ts). The journal of data format 1 has the name of the node instead.

import * as v from 'valibot';
import type { Logger } from '../../common/log.ts';
import * as field from '../../common/records/fields.ts';
import type { DataHome } from '../../common/runtime/disk/data-home.ts';
import type { LeaseEntry, LeaseJournal } from '../../registry/publish/retired-leases.ts';
import { type DataFiles, parseSaved } from './data-files.ts';

const fileName = 'leases.json';
const damaged = 'cannot read the lease journal; ignoring it';

interface Owner {
  readonly home: DataHome;
  readonly node: string;
}

export async function openLeaseJournal(files: DataFiles, owner: Owner, log: Logger): Promise<LeaseJournal> {
  return {
    last: parseSaved(
      await files.read(fileName),
      log,
      damaged,
      field.mapped(storedEntrySchema, (stored) => readEntry(stored, owner)),
    ),
    save: ({ clusterId, formerIds = [], leaseIds }) =>
      files.write(
        fileName,
        JSON.stringify({
          clusterId: clusterId.toString(16),
          home: owner.home.id,
          leaseIds: leaseIds.map((id) => id.toString(16)),
          formerIds: formerIds.map((id) => id.toString(16)),
        }),
      ),
  };
}

const storedEntrySchema = v.object({
  clusterId: v.string(),
  home: field.optionalString,
  node: field.optionalString,
  leaseIds: v.array(v.string()),
  formerIds: field.optional(v.array(v.string())),
});
type StoredEntry = field.Value<typeof storedEntrySchema>;

function readEntry(parsed: StoredEntry, { home, node }: Owner): LeaseEntry | undefined {
  if (parsed.home === undefined ? parsed.node !== node : parsed.home !== home.id) return undefined;
  return {
    clusterId: BigInt(`0x${parsed.clusterId}`),
    leaseIds: parsed.leaseIds.map((id) => BigInt(`0x${id}`)),
    formerIds: (parsed.formerIds ?? []).map((id) => BigInt(`0x${id}`)),
  };
}
