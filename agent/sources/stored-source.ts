// Turns the entries of the data directory into events: at the start, and when a file that could
// not be read has become readable.

import type { Logger } from '../../common/log.ts';
import { restore } from '../state/restore.ts';
import type { ServiceTable } from '../state/service-table.ts';
import type { RegistrationStore } from '../store/registration-store.ts';

export interface StoredSourceOptions {
  readonly table: ServiceTable;
  readonly store: RegistrationStore;
  readonly node: string;
  readonly log: Logger;
  readonly onProblems: (problems: readonly string[]) => void;
}

const nothing = { api: undefined, apiChecks: undefined, catalogTags: undefined, maintenance: undefined };

export function followStore({ log, node, onProblems, store, table }: StoredSourceOptions): void {
  let logged: readonly string[] = [];
  const inherited = new Map(store.all());
  store.onChange = () => {
    const { parts, problems } = restore(store.all(), { node }, inherited);
    const all = [...store.problems, ...problems];
    for (const problem of all)
      if (!logged.includes(problem)) log.error('cannot use a stored registration', { problem });
    logged = all;
    onProblems(all);
    for (const id of new Set([...table.rows().map((row) => row.id), ...parts.keys()])) {
      table.submit(id, { kind: 'stored', part: { ...nothing, ...parts.get(id) } });
    }
  };
  store.onChange();
}
