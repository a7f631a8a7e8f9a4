// The external dependencies of bootstrap, injected: time, randomness, name resolution, HTTP. The
// real ones are in node-names.ts and node-http.ts; tests provide their own.

import { StartError } from '../../common/runtime/role.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { sleep } from '../../common/runtime/wait.ts';
import type { HttpExchange } from './http-exchange.ts';
import type { NameResolver } from './name-resolver.ts';

export interface BootstrapEnvironment extends TaskEnvironment {
  readonly names: NameResolver;
  readonly http: HttpExchange;
  /** Aborts the search; without it, only the search's own deadlines end it. */
  readonly signal?: AbortSignal;
}

/** Waits; rejects with a StartError if the start is aborted meanwhile. */
export async function pause(
  { clock, signal }: Pick<BootstrapEnvironment, 'clock' | 'signal'>,
  ms: number,
): Promise<void> {
  await sleep(clock, ms, signal);
  if (signal?.aborted) throw givenUp();
}

export function refuseWhenGivenUp({ signal }: Pick<BootstrapEnvironment, 'signal'>): void {
  if (signal?.aborted) throw givenUp();
}

export function givenUp(): StartError {
  return new StartError('the search for the other members was aborted: the server is stopping');
}
