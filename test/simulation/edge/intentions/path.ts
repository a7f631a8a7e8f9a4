// The way of one program to one port: what the kernels and the proxy do with its connection, and on which
// grounds an intention allows it. The grounds follow from the manual, and use nothing of the product.

import type { Sender } from '../../../../network/intentions/plan.ts';
import type { Intention } from '../../../../registry/records/intentions/intention.ts';
import type { GuardedHost } from './guarded-host.ts';
import { hostUser, networks, outsiders, users } from './rules.ts';

/** The ground on which everybody may call a service whose intention is missing or not enforced. */
export const unenforced = 'unenforced';

export interface Program {
  /** Undefined for an outsider. */
  readonly from: GuardedHost | undefined;
  readonly sender: Sender;
  readonly isProxied: boolean;
}

export interface Path extends Program {
  readonly to: GuardedHost;
  readonly service: string;
  readonly port: number;
}

export function programsOn(hosts: readonly GuardedHost[], hasProxies: boolean): Program[] {
  const direct = hosts.flatMap((from) =>
    [...users, ...from.containerAddresses].map((sender) => ({ from, sender, isProxied: false })),
  );
  return [
    ...outsiders.map((sender) => ({ from: undefined, sender, isProxied: false })),
    ...direct,
    ...(hasProxies ? direct.map((program) => ({ ...program, isProxied: true })) : []),
  ];
}

export function pathText({ from, isProxied, port, sender, service, to }: Path): string {
  return `${sender} on ${from?.name ?? 'no host'} ${isProxied ? 'by proxy ' : ''}to ${service} at ${to.name}:${port}`;
}

/** Undefined if the program cannot try now. */
export function getsIn(path: Path): boolean | undefined {
  const { from, isProxied, port, sender, service, to } = path;
  const place = { address: to.address, port };
  if (!to.hasPower) return undefined;
  if (from === undefined) return to.guard.passes(sender, place);
  if (!from.hasPower || (typeof sender === 'string' && !from.containers.has(sender))) return undefined;
  if (isProxied && from.gate === undefined) return undefined;
  if (isProxied && from.gate!.refusalOf(sender, { host: to.address, port }, { service }) !== undefined) return false;
  return (
    from.guard.passes(isProxied ? hostUser : sender, place) && (from === to || to.guard.passes(sourceOf(path), place))
  );
}

/** What the program is now: `NAME as …` for each of its callers, and `NETWORK as source`. */
export function identitiesOf(path: Omit<Path, 'port' | 'service'>): string[] {
  const { from, sender } = path;
  return typeof sender === 'string' && from?.containers.has(sender) === false ? [] : identitiesIfRunning(path);
}

/** A caller that is a whole machine includes the containers that start there later. */
export function identitiesIfRunning(path: Omit<Path, 'port' | 'service'>): string[] {
  const { from, sender } = path;
  const found = Object.keys(networks).flatMap((it) => (networks[it] === sourceOf(path) ? `${it} as source` : []));
  if (from === undefined) return found;
  const { hasGuard } = from.traits;
  const container = typeof sender === 'string' ? from.containers.get(sender) : undefined;
  // Only a host with a guard publishes the addresses of its containers.
  const isPublished = sourceOf(path) === from.address || hasGuard;
  for (const { isWhole, name, users: own } of from.callers) {
    if (isWhole && isPublished) found.push(`${name} as machine`);
    else if (hasGuard && own.includes(sender as number)) found.push(`${name} as user`);
  }
  return hasGuard && container !== undefined ? [...found, `${container} as container`] : found;
}

export function groundsOf(identities: readonly string[], intention: Intention | undefined): string[] {
  const listed = intention === undefined ? [] : [...intention.callers, ...intention.networks];
  const grounds = identities.filter((identity) => listed.some((entry) => identity.startsWith(`${entry} `)));
  return intention?.mode === 'enforce' ? grounds : [...grounds, unenforced];
}

/** The address by which the receiver knows the program. */
function sourceOf({ from, isProxied, sender, to }: Omit<Path, 'port' | 'service'>): string {
  const hasOwn =
    from === undefined || (from.traits.isRouted && typeof sender === 'string' && !isProxied && from !== to);
  return hasOwn ? String(sender) : from.address;
}
