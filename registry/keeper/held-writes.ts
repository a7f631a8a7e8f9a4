// The keeper's writes of held records: each only if its instance has not been registered again in
// the meantime, and under a lease that ends the hold by itself.

import * as m from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { noteOperation } from '../model/change-note.ts';
import { formatHeldRecord, type HeldRecord } from '../model/held-record.ts';
import { keeperName } from '../model/journal-entry.ts';
import type { Term } from './election.ts';

/** etcd's default --max-txn-ops is 128. */
const writesPerCall = 50;
/** etcd's default --max-request-bytes is 1.5 MiB. A larger record gets a call of its own. */
const bytesPerCall = 256 * 1024;
const timeoutMs = 3_000;

export interface Holding {
  /** The key of the held record, and that of the instance. */
  readonly heldKey: string;
  readonly instanceKey: string;
  readonly record: HeldRecord;
}

/**
 * Holds end after `ttlSeconds` at the latest. Resolves with whether each record was written.
 * Rejects if the cluster does not answer.
 */
export async function writeHolds(
  service: Service,
  term: Term,
  { holdings, ttlSeconds }: { readonly holdings: readonly Holding[]; readonly ttlSeconds: number },
): Promise<readonly boolean[]> {
  if (holdings.length === 0) return [];
  const written: boolean[] = [];
  const { id: lease } = await service.leaseGrant(
    m.LeaseGrantRequest.create({ ttl: ttlSeconds }),
    outgoingCall({ timeoutMs }),
  );
  for (const part of partsOf(holdings)) {
    const responses = await term.write(
      part.map(({ heldKey, instanceKey, value }) => {
        const put = m.PutRequest.create({ key: Buffer.from(heldKey), value, lease });
        const isAbsent = m.Compare.create({
          key: Buffer.from(instanceKey),
          target: m.CompareCompareTarget.CREATE,
          result: m.CompareCompareResult.EQUAL,
          createRevision: 0,
        });
        const requestTxn = m.TxnRequest.create({
          compare: [isAbsent],
          success: [m.RequestOp.create({ requestPut: put })],
        });
        return m.RequestOp.create({ requestTxn });
      }),
    );
    written.push(...part.map((_, index) => responses?.[index]?.responseTxn?.succeeded === true));
  }
  return written;
}

/** The holdings of each call, with their records as they are stored. */
function* partsOf(holdings: readonly Holding[]): Generator<readonly (Holding & { readonly value: Buffer })[]> {
  let part = [];
  let bytes = 0;
  for (const holding of holdings) {
    const value = Buffer.from(formatHeldRecord(holding.record));
    if (part.length === writesPerCall || (part.length > 0 && bytes + value.length > bytesPerCall)) {
      yield part;
      part = [];
      bytes = 0;
    }
    part.push({ ...holding, value });
    bytes += value.length;
  }
  yield part;
}

/** Many keys in few calls. `why` is for the journal. */
export async function deleteKeys(
  term: Term,
  keys: readonly string[],
  { why, prefix }: { readonly why?: string; readonly prefix?: string } = {},
): Promise<void> {
  const note = why === undefined ? [] : [noteOperation('keeper', { by: keeperName, why }, prefix)];
  for (let start = 0; start < keys.length; start += writesPerCall) {
    const part = keys.slice(start, start + writesPerCall);
    const deletions = part.map((key) =>
      m.RequestOp.create({ requestDeleteRange: m.DeleteRangeRequest.create({ key: Buffer.from(key) }) }),
    );
    await term.write([...deletions, ...note]);
  }
}
