// Other spellings of commands, so that `list`, `show` and `remove` work wherever they make sense.
// Each is a spelling that had no meaning before.

import type { Invocation, Verb } from './verb.ts';

/** Each alias stays in the group of its verb. */
export const aliases: ReadonlyMap<string, string> = new Map([
  ['service remove', 'service deregister'],
  ['kv show', 'kv get'],
  ['kv remove', 'kv delete'],
  ['profile list', 'profile show'],
  ['member show', 'member list'],
  ['acl list', 'acl tokens'],
  ['acl show', 'acl status'],
  ['access show', 'access list'],
  ['access remove', 'access revoke'],
  ['dashboard list', 'dashboard sessions'],
  ['dashboard remove', 'dashboard revoke'],
  ['join-token remove', 'join-token revoke'],
  ['auth show', 'auth status'],
  ['user show', 'user get'],
  ['user remove', 'user delete'],
  ['role show', 'role get'],
  ['role remove', 'role delete'],
  ['lease show', 'lease timetolive'],
  ['lease remove', 'lease revoke'],
  ['snapshot show', 'snapshot status'],
]);

export type Arguments = Omit<Invocation, 'advice' | 'session'>;

/** For the verbs whose first argument can be an action. */
export async function withActionAlias(verb: Verb, typed: Arguments): Promise<[Verb, Arguments]> {
  const [action, ...args] = typed.args;
  if (action === 'list' && (verb.name === 'service rules' || verb.name === 'service policy')) {
    return [verb, { ...typed, args: ['show', ...args] }];
  }
  if (action === 'list' && verb.name === 'acl tokens') return [verb, { ...typed, args }];
  if (verb.name !== 'service split' || typed.given.has('remove') || typed.given.has('watch')) return [verb, typed];
  if (action === 'list' && args.length === 0) return [(await import('./service/split-list.ts')).splitList(verb), typed];
  // With a share, or alone, the first word is the name of a service.
  if (args.length !== 1 || args[0]!.includes('=')) return [verb, typed];
  if (action === 'show') return [verb, { ...typed, args }];
  if (action !== 'remove') return [verb, typed];
  const given = { has: (name: string): boolean => name === 'remove' || typed.given.has(name) };
  return [verb, { ...typed, args, given, values: { ...typed.values, remove: true } }];
}
