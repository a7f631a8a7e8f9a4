// What a command says if nobody knows the service that was asked for: the names that are close.
// Most often, a word was mistyped, or the service was registered under another name. Also: which service a name means.

import { nearestNames } from '../../common/config/nearest.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import type { ServiceName } from '../../registry/records/names/service-name.ts';
import { aliasRecords, unaliased } from '../../registry/records/routing/service-alias.ts';
import { ifAllowed } from '../exit-error.ts';
import { clientNameOf } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { readAllLayouts } from './all-layouts.ts';
import { readRows, readServiceNames } from './registry-read.ts';
import { routingOf } from './routing-read.ts';

const suggestionsMax = 3;

/** `; did you mean web or api?`, or nothing. */
export function suggestion(names: readonly string[]): string {
  return names.length === 0 ? '' : `; did you mean ${names.join(' or ')}?`;
}

/** Names of other services that resemble this one. */
export async function similarServices(session: Session, service: string): Promise<string> {
  const names = await readServiceNames(session);
  return names.includes(service) ? '' : otherName(session, service, names);
}

/**
 * Like `suggestion`, for the names of services that resemble this one, or for `rollcall explain` if
 * the service exists.
 */
export async function serviceHint(session: Session, service: string): Promise<string> {
  const names = await readServiceNames(session);
  if (names.includes(service)) return `; "rollcall explain ${service}" says why`;
  return otherName(session, service, names);
}

async function otherName(session: Session, service: string, names: readonly string[]): Promise<string> {
  const stored = await ifAllowed(readRows(session, aliasRecords.prefix));
  if (stored === undefined)
    return `${suggestion(nearestNames(service, names, suggestionsMax))}; this user cannot see whether it is an alias`;
  const target = unaliased(routingOf(stored.rows).table.aliases, service);
  return target === service
    ? suggestion(nearestNames(service, names, suggestionsMax))
    : `; it is an alias of ${target}`;
}

/** The name with which a service is registered, for any spelling that DNS takes. This reads the keys of all instances. */
export async function readSpelling(session: Session, name: string): Promise<string> {
  const alike = (await readServiceNames(session)).filter((each) => labelOfService(each) === name.toLowerCase());
  return alike.includes(name) ? name : (alike.sort()[0] ?? name);
}

/** Like `clientNameOf`, except that a service which is registered under this very name, with its dots, comes first. */
export async function readClientName(
  session: Session,
  ...[text, flags]: Parameters<typeof clientNameOf>
): Promise<ServiceName> {
  const isRegistered = text.includes('.') && (await readAllLayouts(session, text)).instances.length > 0;
  return isRegistered ? { ...clientNameOf(labelOfService(text), flags), service: text } : clientNameOf(text, flags);
}
