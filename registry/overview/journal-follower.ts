// The journal for the dashboard, in memory while a page is open. Without the permission to read it,
// the dashboard goes on without a history.

import type { TaskEnvironment } from '../../common/runtime/task.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { JournalFeed } from '../journal/journal-feed.ts';
import type { JournalEntry } from '../model/journal-entry.ts';
import { History } from './history.ts';

export interface JournalFollowerOptions extends TaskEnvironment {
  readonly service: Service;
}

export class JournalFollower {
  readonly #options: JournalFollowerOptions;
  #feed: JournalFeed | undefined;
  #history = new History();

  constructor(options: JournalFollowerOptions) {
    this.#options = options;
  }

  get history(): History {
    return this.#history;
  }

  /** Why the journal cannot be read at the moment. */
  get problem(): string | undefined {
    return this.#feed?.problem;
  }

  /** When the journal begins, in wall-clock ms; undefined if it is empty. */
  get startMs(): number | undefined {
    return this.#feed?.startMs;
  }

  /** Oldest first. */
  entries(): readonly JournalEntry[] {
    return this.#feed?.entries ?? [];
  }

  start(onChange: () => void): void {
    this.#feed = new JournalFeed({
      ...this.#options,
      afterMs: 0,
      onEntries: ({ entries }) => {
        for (const entry of entries) this.#history.add(entry);
      },
      onChange,
    });
    this.#feed.start();
  }

  stop(): void {
    this.#feed?.close();
    this.#feed = undefined;
    this.#history = new History();
  }
}
