// The journal as a duty of the keeper: written by one process for the whole cluster. It reads the
// changes by itself (journal-writer.ts), because it may lag, and the other duties must not.

import type { Duty } from '../keeper/duty.ts';
import type { Term } from '../keeper/election.ts';
import { JournalWriter, type JournalWriterOptions } from './journal-writer.ts';

export function journalDuty(options: Omit<JournalWriterOptions, 'term'>): Duty {
  let writer: JournalWriter | undefined;
  return {
    name: 'journal',
    begin(term: Term) {
      writer = new JournalWriter({ ...options, term });
      writer.start();
    },
    end() {
      writer?.close();
      writer = undefined;
    },
  };
}
