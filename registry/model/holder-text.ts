// The holder of a lease in words, for the journal: `agent on host-a`.

import type { LeaseRecord } from './lease-record.ts';
import { syncHolder } from './sync-records.ts';

const names: Readonly<Record<string, string>> = {
  run: 'rollcall run',
  register: 'rollcall service register',
};

export function holderText({ holder, node }: Pick<LeaseRecord, 'holder' | 'node'>): string {
  if (holder === syncHolder) return node;
  return `${names[holder] ?? (holder || 'a process')} on ${node}`;
}
