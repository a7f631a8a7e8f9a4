// Shared by the `service` verbs: their usage errors, and service names.

import { nameCharsMax } from '../registry/records/instances/instance.ts';
import {
  labelsBefore,
  parseServiceName,
  type ServiceName,
  usualDomains,
} from '../registry/records/names/service-name.ts';
import { everyService } from '../registry/records/routing/routing-keys.ts';
import { ExitError } from './exit-error.ts';

/** These verbs are ours, not etcdctl's: wrong usage exits with 2, as everywhere in rollcall. */
export const wrongUsage = 2;

export function usageError(message: string): ExitError {
  return new ExitError(wrongUsage, message);
}

export function serviceNameOf(args: readonly string[], verb: string): string {
  return withServiceName([oneNameOf(args, verb)])[0]!;
}

export function oneNameOf(args: readonly string[], verb: string): string {
  const [name, ...more] = args;
  if (name === undefined || name === '' || more.length > 0) {
    throw usageError(`${verb} needs one argument, the name of the service`);
  }
  if (name.includes('/')) throw usageError(`"${name}" is not a service name: it contains a slash`);
  return name;
}

/** For commands about a whole service. They take the name with which it is registered, or its name in DNS. */
export function withServiceName(args: readonly string[]): readonly string[] {
  const [text = ''] = args;
  const name = labelsBefore(text, usualDomains) && parseServiceName(text, usualDomains);
  if (typeof name !== 'object') return args;
  if (Object.keys(name).length === 1) return args.with(0, text.slice(0, name.service.length));
  throw usageError(`"${text}" says more than the name of a service, which is all that this command takes`);
}

/** For commands that ask as a client does. `flags` may have what the name lacks; an empty one is absent. */
export function clientNameOf(
  text: string,
  flags: Partial<Record<'datacenter' | 'id' | 'portName' | 'tag', string>>,
): ServiceName {
  const name = parseServiceName(text, usualDomains);
  if (typeof name === 'string') throw usageError(name);
  const given = Object.entries(flags).filter(([, value]) => value);
  const [, twice] = given.find(([field]) => field in name) ?? [];
  if (twice === undefined) return { ...name, ...Object.fromEntries(given) };
  throw usageError(`"${text}" leaves no room for "${twice}"; a dot in the name of a service is written as a hyphen`);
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
