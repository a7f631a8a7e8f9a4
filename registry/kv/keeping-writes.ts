// Sends the changes of Consul's clients, and keeps the values that they replace below the prefixes that
// the operator has chosen. DESIGN.md has the rules.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import { unless } from '../../common/wire/api/errors.ts';
import { KeyValue, type TxnResponse } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { noParts, type TxnParts } from '../../common/wire/api/txn.ts';
import { keptPrefixesRecord } from '../records/kv/history-records.ts';
import { dataKey, keyBytes } from '../records/kv/kv-records.ts';
import { unpacked } from './change-request.ts';
import { commitKeeping, type EndingValue } from './keep-values.ts';
import { chosenParts } from './kept-prefixes.ts';
import type { StoreAccess } from './kept-store.ts';
import {
  callTimeoutMs,
  entryOf,
  type ReadOptions,
  type Rows,
  readKeys,
  readTree,
  type StoredRow,
  TreeTooLargeError,
} from './kv-reads.ts';
import type { KvOutcome } from './run-operations.ts';

/** What a change has read. */
export interface ChangeBasis extends Rows {
  /** The prefixes whose values are kept. */
  readonly chosen: readonly string[];
}

export interface Effects {
  readonly changes: KvOutcome['changes'];
  /** The prefixes that are deleted as a whole, except for the keys that `changes` writes. */
  readonly trees: readonly string[];
  /** The keys whose values may have changed since the read. */
  readonly overwritten?: ReadonlySet<string>;
}

export interface KeepingOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly log: Logger;
  /** The prefixes whose values are kept if the writer may not read the operator's choice. Default: none. */
  readonly chosenIfHidden?: readonly string[];
}

export class KeepingWrites {
  readonly #chosenIfHidden: readonly string[];
  readonly #service: Service;
  readonly #access: StoreAccess;
  readonly #clock: Clock;
  readonly #log: ThrottledLog;

  constructor({ chosenIfHidden = [], clock, log, service }: KeepingOptions) {
    this.#chosenIfHidden = chosenIfHidden;
    this.#service = service;
    this.#access = { service, call: () => outgoingCall({ timeoutMs: callTimeoutMs }) };
    this.#clock = clock;
    this.#log = new ThrottledLog(log, clock, { burst: 5, perSecond: 0.1 });
  }

  /** Reads the keys and the chosen prefixes in one call. A role that was made by hand may cover only the keys. */
  async read(keys: readonly string[], reading: ReadOptions = {}): Promise<ChangeBasis> {
    const both = await unless(['permissionDenied'], () =>
      readKeys(this.#service, [...keys, keptPrefixesRecord.key()], reading),
    );
    if (both === undefined) return { ...(await readKeys(this.#service, keys, reading)), chosen: this.#chosenIfHidden };
    const { revision, rows } = both;
    if (rows.at(-1)?.key !== keptPrefixesRecord.key()) return { revision, rows, chosen: [] };
    return { revision, rows: rows.slice(0, -1), chosen: keptPrefixesRecord.parse(rows.at(-1)!.value).prefixes };
  }

  async commit(
    change: TxnParts,
    basis: ChangeBasis,
    { changes, overwritten = new Set(), trees }: Effects,
  ): Promise<TxnResponse> {
    const parts = chosenParts({ chosen: basis.chosen, trees });
    const deleted = await this.#valuesIn(parts, basis.revision);
    for (const [key, entry] of changes) if (entry !== undefined) deleted.delete(dataKey(key));
    const ending = new Map([...endingValues(basis, changes), ...deleted]);
    const unknown = [...overwritten].filter((key) => basis.chosen.some((it) => key.startsWith(it))).map(dataKey);
    for (const key of unknown) ending.delete(key);
    const response = await this.#send(change, [...ending.values()]);
    const before = (response.header?.revision ?? 0) - 1;
    const hasDeleted = unpacked(response.responses).some(({ responseDeleteRange }) => responseDeleteRange?.deleted);
    if (parts.length > 0 && hasDeleted && before > basis.revision) {
      await this.#keepLate(parts, before, basis).catch(() => this.#notKept(dataKey(parts[0]!)));
    }
    if (unknown.length > 0 && response.succeeded) {
      await this.#keepOverwritten(unknown, { ...basis, revision: before }, changes).catch(() =>
        this.#notKept(unknown[0]!),
      );
    }
    return response;
  }

  /** Keeps the values that the keys had at `revision`, the one before their change. */
  async #keepOverwritten(
    keys: readonly string[],
    { chosen, revision }: ChangeBasis,
    changes: Effects['changes'],
  ): Promise<void> {
    const { rows } = await readKeys(this.#service, keys, { revision });
    const ending = new Map(endingValues({ chosen, revision, rows }, changes));
    if (ending.size > 0) await this.#send(noParts, [...ending.values()]);
  }

  /** Keeps what others have written into the trees between the read and the deletion. */
  async #keepLate(parts: readonly string[], revision: number, basis: ChangeBasis): Promise<void> {
    const all = await this.#valuesIn(parts, revision);
    const late = [...all.values()].filter(({ kv }) => kv.modRevision > basis.revision);
    if (late.length > 0) await this.#send(noParts, late);
  }

  async #send(change: TxnParts, ending: readonly EndingValue[]): Promise<TxnResponse> {
    const { isKept, response } = await commitKeeping(this.#access, change, ending, this.#clock.wallMs());
    if (!isKept && response.succeeded) this.#notKept(ending.at(-1)!.kv.key.toString());
    return response;
  }

  async #valuesIn(parts: readonly string[], revision: number): Promise<Map<string, EndingValue>> {
    const values = new Map<string, EndingValue>();
    for (const part of parts) {
      try {
        const { rows } = await readTree(this.#service, dataKey(part), { revision });
        for (const row of rows) values.set(row.key, endingValue(row, true));
      } catch (error) {
        if (!(error instanceof TreeTooLargeError)) throw error;
        this.#notKept(dataKey(part));
      }
    }
    return values;
  }

  #notKept(key: string): void {
    this.#log.warn('an earlier value was not kept; the store may be full, or a deleted tree too large', { key });
  }
}

/** A lock that changes hands replaces no value. */
function* endingValues({ chosen, rows }: ChangeBasis, changes: Effects['changes']): Iterable<[string, EndingValue]> {
  for (const row of rows) {
    if (!chosen.some((prefix) => row.key.startsWith(dataKey(prefix)))) continue;
    const { flags, key, value } = entryOf(row);
    const after = changes.get(key);
    const isSame = after?.flags === flags && after.value.equals(value);
    if (changes.has(key) && !isSame) yield [row.key, endingValue(row, after === undefined)];
  }
}

function endingValue(row: StoredRow, isDeleted: boolean): EndingValue {
  return { kv: KeyValue.create({ ...row, key: keyBytes(row.key) }), isDeleted };
}
