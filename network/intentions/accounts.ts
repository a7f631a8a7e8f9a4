// Finds users as the system does, so also those of a directory service.

import { runTool } from '../../common/host/run-tool.ts';
import { userIdMax } from './plan.ts';

/** `key` is a name or an id. Undefined if there is no such account, or no `getent`, as in an image. */
export async function findAccount(key: string): Promise<{ name: string; id: number } | undefined> {
  const line = await runTool({ argv: ['getent', 'passwd', key] }).catch(() => '');
  const [name = '', , id] = line.split(':');
  return id === undefined ? undefined : { name, id: Number(id) };
}

/** An id needs no account. */
export async function userIdOf(user: string): Promise<number | undefined> {
  if (/^\d+$/.test(user)) return Number(user) <= userIdMax ? Number(user) : undefined;
  return (await findAccount(user))?.id;
}
