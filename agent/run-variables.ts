// Reads the variables of `rollcall run --env-from` before the command starts. A command never starts without them.

import { isDenied } from '../common/client/is-denied.ts';
import { AnswerTooLong } from '../common/http/http-error.ts';
import { printableLine } from '../common/printable-text.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { type RoleEnvironment, StartError } from '../common/runtime/role.ts';
import { sleep } from '../common/runtime/wait.ts';
import { keyVariables } from './exec/key-variables.ts';
import { AgentRefusal } from './exec/local-agent.ts';
import type { RunTarget } from './run-target.ts';

/** At boot, the agent or the cluster may start a little later. */
const patienceMs = 15_000;
const retryMs = 500;

export const tooLargeText =
  'the keys are too large for the variables of a process, which may have about 2 MiB together';

/** A later folder wins. Rejects with a StartError. */
export async function readKeyVariables(
  folders: readonly string[],
  target: Pick<RunTarget, 'readKeys'>,
  { clock }: RoleEnvironment,
): Promise<Record<string, string>> {
  const all = new Map<string, string>();
  const endMs = clock.monotonicMs() + patienceMs;
  const read = (folder: string): ReturnType<RunTarget['readKeys']> =>
    target.readKeys(folder).catch(async (error: unknown) => {
      if (error instanceof AnswerTooLong) throw new Error(tooLargeText, { cause: error });
      if (error instanceof AgentRefusal || isDenied(error) || clock.monotonicMs() >= endMs) throw error;
      await sleep(clock, retryMs);
      return read(folder);
    });
  for (const given of folders) {
    const folder = Buffer.from(given).toString('latin1').replace(/^\//, '').replace(/\/?$/, '/');
    try {
      if (folder === '/') throw new Error('expected a folder of keys, such as shop/config');
      const entries = await read(folder);
      if (entries.length === 0) throw new Error('there is no key below it, or ACLs hide them all');
      for (const [name, value] of keyVariables(folder, entries)) all.set(name, value);
    } catch (error) {
      throw new StartError(`--env-from ${given}: ${printableLine(messageOf(error))}`, { cause: error });
    }
  }
  return Object.fromEntries(all);
}

/** Throws a StartError if `env` has another value than a key. */
export function refuseReplacedKeys(ofKeys: Readonly<Record<string, string>>, env: Readonly<NodeJS.Dict<string>>): void {
  const name = Object.keys(ofKeys).find((each) => env[each] !== ofKeys[each]);
  if (name === undefined) return;
  const advice = /._(?:URL|HOST|PORT)$/.test(name) ? 'give --uses another NAME=' : 'remove the key';
  throw new StartError(`--env-from: a key sets ${name}, which run itself sets to ${env[name]}; ${advice}`);
}
