// Adapter: resolves the host names of checks with the system's resolver (including the hosts file
// and search domains). This resolver blocks a thread while a name server is silent, for up to half
// a minute, and Node runs only two such lookups at the same time in the whole process. So checks
// use only one of the two, and the other is always free for the connection to the cluster. Names
// that were slow wait for the others, and a name that was resolved before keeps its addresses while
// the resolver is silent. `localhost` needs no resolver (RFC 6761).

import type { LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { atMost } from '../../common/runtime/at-most.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { ProbeGate } from './probe-gate.ts';

/** A result is reused for this long. */
const freshMs = 5000;
/** If there is an old result, a new one is awaited only this long. */
const patienceMs = 500;
/** Limit of cached names; the least recently used one is removed. */
const namesMax = 10_000;

type Addresses = readonly LookupAddress[];
/** Rejects with the resolver's error. */
export type ResolveName = (name: string) => Promise<Addresses>;

interface Name {
  known: { readonly addresses: Addresses; readonly atMs: number } | undefined;
  /** The lookup in progress, shared by all checks of this name. */
  asking: Promise<Addresses> | undefined;
  prompt: boolean;
}

const loopback: Addresses = [
  { address: '127.0.0.1', family: 4 },
  { address: '::1', family: 6 },
];

export function probeLookup(clock: Clock, resolveName: ResolveName): LookupFunction {
  const names = new Map<string, Name>();
  const gate = new ProbeGate({ clock, startingMax: 1, runningMax: 1, reservedForPreferred: 0 });

  const ask = (name: string, entry: Name): Promise<Addresses> => {
    const askedMs = clock.monotonicMs();
    let startedMs = askedMs;
    const asking = new Promise<Addresses>((resolve, reject) => {
      const leave = gate.enter(
        () => {
          startedMs = clock.monotonicMs();
          resolveName(name)
            .finally(() => leave())
            .then(resolve, reject);
        },
        { dueMs: askedMs, preferred: entry.prompt },
      );
    });
    const done = (): void => {
      entry.asking = undefined;
      entry.prompt = clock.monotonicMs() - startedMs < patienceMs;
    };
    return asking.then(
      (addresses) => {
        done();
        entry.known = { addresses, atMs: clock.monotonicMs() };
        return addresses;
      },
      (error: NodeJS.ErrnoException) => {
        done();
        // The name servers do not answer, which says nothing about the service; "not found" does.
        if (error.code !== 'EAI_AGAIN') entry.known = undefined;
        if (entry.known === undefined) throw error;
        return entry.known.addresses;
      },
    );
  };

  const find = async (name: string): Promise<Addresses> => {
    if (name === 'localhost' || name.endsWith('.localhost')) return loopback;
    const entry = names.get(name) ?? { known: undefined, asking: undefined, prompt: true };
    names.delete(name);
    names.set(name, entry);
    const oldest = names.keys().next().value;
    if (names.size > namesMax && oldest !== undefined) names.delete(oldest);
    if (entry.known !== undefined && clock.monotonicMs() - entry.known.atMs < freshMs) return entry.known.addresses;
    entry.asking ??= ask(name, entry);
    const { asking } = entry;
    if (entry.known !== undefined) await atMost(clock, patienceMs, asking);
    // If there are still no addresses, `asking` rejects with the reason.
    return entry.known?.addresses ?? asking;
  };

  return (hostname, options, callback) => {
    find(hostname.toLowerCase()).then(
      (all) => {
        const addresses = all.filter(({ family }) => !options.family || options.family === family);
        const [first] = addresses;
        if (options.all) callback(null, [...addresses]);
        else if (first !== undefined) callback(null, first.address, first.family);
        else callback(Object.assign(new Error(`getaddrinfo ENOTFOUND ${hostname}`), { code: 'ENOTFOUND' }), '');
      },
      (error: NodeJS.ErrnoException) => callback(error, ''),
    );
  };
}
