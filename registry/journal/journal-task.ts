// The journal as a task of the keeper: written by one process for the whole cluster. It reads the
// changes by itself (journal-writer.ts), because it may lag, and the other tasks must not.

import type { Term } from '../keeper/election.ts';
import type { KeeperTask } from '../keeper/keeper-task.ts';
import { JournalWriter, type JournalWriterOptions } from './journal-writer.ts';

export function journalTask(options: Omit<JournalWriterOptions, 'term'>): KeeperTask {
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
