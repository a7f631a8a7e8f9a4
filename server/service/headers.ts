// The header of every response: cluster, member and term. The revision depends on the response.

import type { ResponseHeader } from '../../common/wire/api/generated/messages.ts';

export class Headers {
  readonly #clusterId: bigint;
  readonly #memberId: bigint;
  readonly #term: () => number;
  readonly #revision: () => number;

  constructor(options: { clusterId: bigint; memberId: bigint; term: () => number; revision: () => number }) {
    this.#clusterId = options.clusterId;
    this.#memberId = options.memberId;
    this.#term = options.term;
    this.#revision = options.revision;
  }

  /** With the store's current revision. */
  now(): ResponseHeader {
    return this.at(this.#revision());
  }

  at(revision: number): ResponseHeader {
    return { clusterId: this.#clusterId, memberId: this.#memberId, revision, raftTerm: this.#term() };
  }

  /** For responses about the cluster, which etcd sends without a revision. */
  withoutRevision(): ResponseHeader {
    return this.at(0);
  }

  /** Completes the header of a response that apply created: it has the revision only. */
  complete<T extends { header: ResponseHeader | undefined }>(response: T): T {
    response.header = this.at(response.header?.revision ?? this.#revision());
    return response;
  }
}
