// Shared by the `service` verbs: their usage errors, and service names.

import { nameCharsMax } from '../registry/records/instances/instance.ts';
import { everyService } from '../registry/records/routing/routing-keys.ts';
import { ExitError } from './exit-error.ts';

/** These verbs are ours, not etcdctl's: wrong usage exits with 2, as everywhere in rollcall. */
export const wrongUsage = 2;

export function usageError(message: string): ExitError {
  return new ExitError(wrongUsage, message);
}

export function serviceNameOf(args: readonly string[], verb: string): string {
  const [name, ...more] = args;
  if (name === undefined || name === '' || more.length > 0) {
    throw usageError(`${verb} needs one argument, the name of the service`);
  }
  if (name.includes('/')) throw usageError(`"${name}" is not a service name: it contains a slash`);
  return name;
}

/** The same, or `*` for all services. */
export function serviceOrAllOf(args: readonly string[], verb: string): string {
  if (args.length > 1) throw usageError(`${verb} takes one name; write '*' in quotes`);
  const name = serviceNameOf(args, verb);
  if (name === everyService || !name.includes(everyService)) return name;
  throw usageError(`"${name}" is not a service name: '*' stands only alone, for all services`);
}

/** Whether a settings file or an alias may have this name. */
export function isPlainServiceName(name: string): boolean {
  return /^\w[\w.-]*$/.test(name) && name.length <= nameCharsMax;
}
