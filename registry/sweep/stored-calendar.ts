import { unless } from '../../common/wire/api/errors.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { get, isUnchanged, put } from '../../common/wire/api/txn.ts';
import { sendAll } from '../kv/kept-store.ts';
import { defaultPrefix } from '../records/declaration.ts';
import { formatRecord, formatRefusal } from '../records/format-guard.ts';
import { calendarRecord } from '../records/keeper/keeper-keys.ts';
import { hourMs } from '../records/lifetimes.ts';
import { advanced, type Calendar, formatCalendar, parseCalendar } from './calendar.ts';
import type { SweepAccess } from './kind-sweep.ts';

export class StoredCalendar {
  readonly #options: SweepAccess;
  /** The calendar's key had this revision at this time. The time since then has not been added yet. */
  #counted: { readonly revision: number; readonly atMs: number };

  constructor(options: SweepAccess) {
    this.#options = options;
    this.#counted = { revision: 0, atMs: options.clock.monotonicMs() };
  }

  /** No key has aged until now, so this time is never added. */
  skip(): void {
    this.#counted = { ...this.#counted, atMs: this.#options.clock.monotonicMs() };
  }

  /** The calendar, advanced by the time since it was last saved. Undefined if the keys have a newer format. */
  async read(): Promise<{ calendar: Calendar; save(): Promise<void> } | undefined> {
    const { clock, prefix: root = defaultPrefix } = this.#options;
    const key = calendarRecord.under(root).key();
    const askedMs = clock.monotonicMs();
    const [format, stored] = (await sendAll(this.#options, [get(formatRecord.under(root).key()), get(key)])).map(
      ({ responseRange }) => responseRange!,
    );
    if (format!.kvs.some(formatRefusal)) return undefined;
    const revision = stored!.kvs[0]?.modRevision ?? 0;
    // Another process has advanced the calendar meanwhile, so counting starts again: no hour may count twice.
    if (revision !== this.#counted.revision) this.#counted = { revision, atMs: clock.monotonicMs() };
    const elapsedMs = askedMs - this.#counted.atMs;
    const before = parseCalendar(stored!.kvs[0]);
    if (elapsedMs < hourMs / 2) return { calendar: before, save: async () => {} };
    const calendar = advanced(before, elapsedMs, stored!.header!.revision);
    const save = async (): Promise<void> => {
      const written = await tryWrite(this.#options, key, formatCalendar(calendar), revision);
      if (written !== undefined) this.#counted = { revision: written, atMs: askedMs };
    };
    return { calendar, save };
  }
}

/** Resolves with the revision of the write. Undefined if the key has changed, or the write is refused. */
export async function tryWrite(
  { call, service }: SweepAccess,
  key: string,
  value: string,
  revision?: number,
): Promise<number | undefined> {
  const compare = revision === undefined ? [] : [isUnchanged(key, revision)];
  const request = TxnRequest.create({ compare, success: [put(key, value)] });
  const response = await unless(['noSpace', 'permissionDenied'], () => service.txn(request, call()));
  return response?.succeeded ? response.header!.revision : undefined;
}
