// The journal and the forgotten hosts, in memory while the dashboard or the metrics need them. Without
// the permission to read them, the history stays empty.

import type { FollowedKeys } from '../../common/client/watch/follow-keys.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { JournalFeed } from '../journal/journal-feed.ts';
import type { JournalEntry } from '../records/journal/journal-entry.ts';
import { forgottenNodeRecords } from '../records/nodes/node.ts';
import { History } from './history.ts';

const silenceMs = 60_000;

export interface JournalFollowerOptions extends TaskEnvironment {
  readonly service: Service;
}

export class JournalFollower {
  readonly #options: JournalFollowerOptions;
  #feed: JournalFeed | undefined;
  #marks: FollowedKeys<number> | undefined;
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

  /** Until then, it only looks empty. */
  get isRead(): boolean {
    return this.#feed?.pastMs !== undefined;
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
    const onMarks = (): void => {
      this.#history.forgetHosts(this.#marks?.values ?? new Map());
      onChange();
    };
    const options = { ...this.#options, silenceMs, deniedPauseMs: silenceMs, onChange: onMarks };
    this.#marks = forgottenNodeRecords.follow(options, ({ modRevision }) => modRevision);
  }

  stop(): void {
    this.#feed?.close();
    this.#marks?.close();
    this.#feed = this.#marks = undefined;
    this.#history = new History();
  }
}
