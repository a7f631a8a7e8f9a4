// Answers the progress requests of one client's watch stream. A client resumes all its watches
// after the revision of the response, so each watch must have every event up to that revision, and
// none after it. As on a core node, a request gets no response while a watch starts at a future
// revision (etcd-io/etcd#20221).

import type { ResponseHeader } from '../../common/wire/api/generated/messages.ts';
import type { ClientWatch } from './client-watch.ts';

/** The upstream streams that can have watches of one client. */
export type ProgressSource = 'own' | 'shared';

/** How often to ask for one request, if events keep overtaking the responses. */
const roundsMax = 8;

export interface StreamProgressOptions {
  readonly watches: () => Iterable<ClientWatch>;
  /** The client reads, and the cluster has confirmed each watch on its present upstream stream. */
  readonly isSettled: () => boolean;
  readonly sources: () => readonly ProgressSource[];
  readonly ask: (source: ProgressSource) => void;
  readonly send: (header: ResponseHeader) => void;
}

export class StreamProgress {
  readonly #options: StreamProgressOptions;
  /** The sources that have not responded in this round, and the lowest revision of the others. */
  readonly #missing = new Set<ProgressSource>();
  #lowest: ResponseHeader | undefined;
  /** Another round has to follow. */
  #isOwed = false;
  #roundsLeft = 0;

  constructor(options: StreamProgressOptions) {
    this.#options = options;
  }

  requested(): void {
    this.#roundsLeft = roundsMax;
    this.#isOwed = true;
    // Servers drop requests that they cannot answer, so the open ones may never get a response.
    for (const source of [...this.#missing]) this.#options.ask(source);
    this.resume();
  }

  /** A watch has come, gone or moved, so the responses of this round may not cover all watches. */
  watchesChanged(): void {
    if (this.#missing.size === 0) return;
    this.#missing.clear();
    this.#isOwed = true;
  }

  /** Starts the round that is owed, if that is possible now. */
  resume(): void {
    const { ask, isSettled, sources } = this.#options;
    if (!this.#isOwed || this.#missing.size > 0 || !isSettled()) return;
    this.#isOwed = false;
    this.#lowest = undefined;
    const asked = sources();
    for (const source of asked) this.#missing.add(source);
    for (const source of asked) ask(source);
  }

  responded(source: ProgressSource, header: ResponseHeader): void {
    if (!this.#missing.delete(source)) return;
    if (this.#lowest === undefined || header.revision < this.#lowest.revision) this.#lowest = header;
    if (this.#missing.size > 0) return;
    if (this.#options.isSettled()) this.#answer(this.#lowest);
    else this.#isOwed = true;
    this.resume();
  }

  #answer(header: ResponseHeader): void {
    const ahead = [...this.#options.watches()].filter(({ next }) => next > header.revision + 1);
    if (ahead.length === 0) this.#options.send(header);
    else if (ahead.every(({ next, request }) => next > request.startRevision)) this.#isOwed ||= --this.#roundsLeft > 0;
  }
}
