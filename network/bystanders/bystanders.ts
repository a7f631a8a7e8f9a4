// What a machine's other programs see of its names and addresses, and whether a change has made that worse.
// `resolver setup` and `virtual setup` look before and after they act, and undo a change that does harm.

import { type HostPort, isLoopback } from '../../common/config/host-port.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { serversIn, serversOfContainers, serversReadMax, wordsOf } from './resolv-conf.ts';

/** What a program can learn about its machine without asking for another name. */
export interface Surroundings {
  /** The addresses of the machine's own name, in the order of getaddrinfo. Empty if the lookup fails. */
  readonly ownName: readonly string[];
  /** The addresses of its interfaces, in the order of `hostname -I`. */
  readonly addresses: readonly { readonly address: string; readonly link: string }[];
  readonly resolvConf: string;
  /** The file in which systemd-resolved lists the servers that it asks. */
  readonly uplinkConf: string;
}

export interface Senses {
  surroundings(): Promise<Surroundings>;
  /** Asks these servers over UDP. Resolves with no address if the name has none, and rejects without an answer. */
  ask(servers: readonly HostPort[], name: string): Promise<readonly string[]>;
}

export interface Observer {
  readonly clock: Clock;
  readonly random: Random;
  readonly senses: Senses;
}

export interface Observation extends Surroundings {
  /** The domains in which a name server has answered for a new name, if only that it does not exist. */
  readonly answered: readonly string[];
  /** The servers that have answered for none of them. */
  readonly silent: readonly string[];
}

/** Reserved by RFC 2606. Unlike `test` and `invalid`, no resolver answers it without asking another server. */
const outsideDomain = 'example.com';
const searchDomainsMax = 3;
/** Harm lasts this long before it is undone, so that one lost packet does not count as harm. */
const graceMs = 5_000;
const pauseMs = 250;

export async function observe({ random, senses }: Observer): Promise<Observation> {
  const surroundings = await senses.surroundings();
  const servers = serversIn(surroundings.resolvConf).slice(0, serversReadMax);
  const searched = wordsOf(surroundings.resolvConf, 'search').filter((domain) => domain !== '.');
  const domains = [...new Set([outsideDomain, ...searched.slice(0, searchDomainsMax)])];
  const ask = (host: string, domain: string): Promise<{ host: string; domain: string }[]> =>
    // No cache has a new name.
    senses.ask([{ host, port: 53 }], `rollcall-check-${random.bits64().toString(16)}.${domain}`).then(
      () => [{ host, domain }],
      () => [],
    );
  const answers = (await Promise.all(servers.flatMap((host) => domains.map((domain) => ask(host, domain))))).flat();
  return {
    ...surroundings,
    answered: domains.filter((domain) => answers.some((answer) => answer.domain === domain)),
    silent: servers.filter((host) => !answers.some((answer) => answer.host === host)),
  };
}

/** Resolves with what has become worse since `before`, for people, or with undefined. */
export function lastingHarm(observer: Observer, before: Observation): Promise<string | undefined> {
  return lasting(observer.clock, graceMs, async () => harmOf(before, await observe(observer)));
}

/** Repeats `findFault` until it finds none, and resolves with its last result. */
export async function lasting(
  clock: Clock,
  durationMs: number,
  findFault: () => Promise<string | undefined>,
): Promise<string | undefined> {
  const endMs = clock.monotonicMs() + durationMs;
  for (;;) {
    const fault = await findFault();
    if (fault === undefined || clock.monotonicMs() >= endMs) return fault;
    await sleep(clock, pauseMs);
  }
}

export function harmOf(before: Observation, after: Observation): string | undefined {
  const unanswered = before.answered.find((domain) => !after.answered.includes(domain));
  if (unanswered !== undefined) {
    const dead = before.silent.find((server) => !isLoopback(server));
    const cause = dead === undefined ? '' : `, probably because ${dead} is down; remove that server, or list it last`;
    return `other domains, such as ${unanswered}, get no answer in time${cause}`;
  }
  const kept = serversOfContainers(after.resolvConf, after.uplinkConf);
  const lost = serversOfContainers(before.resolvConf, before.uplinkConf).filter((server) => !kept.includes(server));
  if (lost.length > 0) return `containers lose the name server ${lost.join(', ')}`;
  const [first, newFirst] = [before.addresses[0]?.address, after.addresses[0]?.address];
  if (first !== undefined && !isOurs(before, first) && isOurs(after, newFirst))
    return `the machine's first address is ${newFirst} instead of ${first}`;
  // Some programs take the first address of any family, and others the first of IPv4.
  return ownNameHarm(before, after, /./) ?? ownNameHarm(before, after, /^[\d.]+$/);
}

function ownNameHarm(before: Observation, after: Observation, family: RegExp): string | undefined {
  const [old, now] = [before, after].map(({ ownName }) => ownName.find((address) => family.test(address)));
  if (old === undefined || isOurs(before, old)) return undefined;
  // A name in DNS may have several addresses in any order, and a lease that arrives replaces a loopback address.
  const isAsGood = now !== undefined && !isOurs(after, now) && (before.ownName.includes(now) || isLoopback(old));
  if (isAsGood) return undefined;
  return `the machine's own name resolves to ${now ?? 'nothing'} instead of ${old}, which a line in /etc/hosts would prevent`;
}

function isOurs({ addresses }: Surroundings, address: string | undefined): boolean {
  return addresses.some((each) => each.address === address && each.link.startsWith('rollcall'));
}
