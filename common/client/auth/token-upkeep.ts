// Keeps the token of a long-lived client valid on the members that it does not use. Each member forgets a simple
// token that it has not seen for five minutes. So after the loss of one member, all its clients would log in at
// once, and their leases would wait for that.

import { Task, type TaskEnvironment } from '../../runtime/tasks/task.ts';
import { MemberListRequest } from '../../wire/api/generated/messages.ts';
import { methods } from '../../wire/api/generated/service.ts';
import type { Dial } from '../endpoints/dial.ts';
import type { Endpoint } from '../endpoints/endpoint.ts';

/** Within etcd's default of --auth-token-ttl. */
const everyMs = { min: 120_000, max: 240_000 } as const;
const timeoutMs = 5_000;

export interface TokenUpkeepOptions extends TaskEnvironment {
  /** Makes a call with the token to each member. */
  readonly show: (token: string) => readonly Promise<unknown>[];
}

export class TokenUpkeep {
  readonly #options: TokenUpkeepOptions;
  readonly #task: Task;
  #token = '';

  constructor(options: TokenUpkeepOptions) {
    this.#options = options;
    // A member that fails or refuses is left alone: the client logs in if it ever needs that one.
    const run = (): Promise<number> => Promise.allSettled(options.show(this.#token)).then(() => this.#pauseMs());
    this.#task = new Task(options, { name: 'show the token to all members', run });
  }

  /** The result of the latest login. */
  use(token: string): void {
    this.#token = token;
    this.#task.want(this.#pauseMs());
  }

  close(): void {
    void this.#task.stop();
  }

  #pauseMs(): number {
    return everyMs.min + this.#options.random.next() * (everyMs.max - everyMs.min);
  }
}

/** Lists the members, because every user may do that. */
export function showToMembers(
  endpoints: readonly Endpoint[],
  token: string,
  { dial, metadata }: { readonly dial: Dial; readonly metadata: ReadonlyMap<string, string> },
  isForeign: (endpoint: Endpoint) => boolean = () => false,
): Promise<unknown>[] {
  const usable = endpoints.filter((each) => !isForeign(each) && each.state !== 'failed');
  const call = { timeoutMs, metadata: new Map([...metadata, ['token', token]]) };
  return (endpoints.length === 1 ? [] : usable).map(async ({ address }) => {
    const connection = dial(address);
    try {
      return await connection.unary(methods.memberList, MemberListRequest.create(), call);
    } finally {
      connection.close();
    }
  });
}
