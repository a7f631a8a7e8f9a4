// Deletes the tokens of an auth method from the host's disk as soon as the host sees the method go. They
// are refused from then on anyway, but a restore of the cluster could bring the method back.

import { Task, type TaskEnvironment } from '../../common/runtime/task.ts';
import type { FollowedAcls } from './followed-acls.ts';
import type { HostLogins } from './host-logins.ts';

/** The caller stops the task. */
export function endLoginsWithMethods(rules: FollowedAcls, logins: HostLogins, environment: TaskEnvironment): Task {
  let known: readonly string[] = [];
  const ended = new Set<string>();
  const run = async (): Promise<void> => {
    const ids = [...ended];
    await logins.remove(ids);
    for (const id of ids) ended.delete(id);
  };
  const task = new Task(environment, { name: 'delete the tokens of a deleted auth method', run });
  rules.onChange(() => {
    const { table } = rules;
    const methods = new Set([...table.all('methods').map(({ id }) => id), ...table.unreadable('methods')]);
    const gone = known.filter((id) => !methods.has(id));
    known = [...methods];
    if (gone.length === 0) return;
    for (const { id, login } of logins.all()) if (gone.includes(login?.method ?? '')) ended.add(id);
    task.want();
  });
  return task;
}
