// A TCP check whose connection the server's program never gets (registry/keeper/quiet-socket.ts).
// Servers count empty connections against a client: MariaDB blocks a machine after 100 in a row. On a
// system without such sockets, it is an ordinary TCP check.

import { isIP, type LookupFunction } from 'node:net';
import { loadCLibrary } from '../../common/linux/c-library.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { codeOf } from '../../common/runtime/error-text.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { type OpenQuietSocket, quietSockets } from '../../registry/keeper/quiet-socket.ts';
import { describeFailure, type Probe, probeFailure, probeResult } from './probe.ts';
import { type SocketTarget, shownTarget } from './probe-socket.ts';
import { tcpProbe } from './tcp-probe.ts';

/** The pause between two looks at a socket doubles, and stays far below the kernel's delay of the ACK. */
const pollMs = { min: 1, max: 32 } as const;
/** How many addresses of a host name are tried. */
const addressesMax = 8;
/** The route decides, so that a guard takes the probe for any other connection of this process. */
const usualSegmentBytes = 0;

let opener: Promise<OpenQuietSocket | undefined> | undefined;

export function quietProbe(target: SocketTarget, clock: Clock, lookup: LookupFunction): Probe {
  const head = `TCP connect ${shownTarget(target)}`;
  const plain = tcpProbe(target, lookup);
  // Only Node knows the index of the interface in `fe80::1%eth0`.
  if (target.host.includes('%')) return plain;
  opener ??= loadCLibrary().then((library) => library && quietSockets(library, usualSegmentBytes));
  return async (signal) => {
    const open = await opener;
    if (open === undefined) return plain(signal);
    const knock = async (host: string): Promise<void> => {
      const refusal = target.refusalAt?.({ host, port: target.port });
      if (refusal !== undefined) throw new Error(refusal);
      // A server on this machine has answered when `open` returns, so no pause can let the ACK out.
      const socket = open(host, target.port);
      for (let ms: number = pollMs.min; socket.isWaiting() && !signal.aborted; ms = Math.min(2 * ms, pollMs.max)) {
        await sleep(clock, ms);
      }
      if (socket.close() === 'unanswered') throw new Error('aborted');
    };
    try {
      await Promise.any((await addressesOf(target.host, lookup)).map(knock));
      return probeResult('passing', `${head}: Success`);
    } catch (error) {
      const errors: readonly unknown[] = error instanceof AggregateError ? error.errors : [error];
      const reasons = errors.map((each) => describeFailure(each).replace(`connect ${codeOf(each)}`, codeOf(each)));
      return probeFailure(head, error, [...new Set(reasons)].join('; '));
    }
  };
}

function addressesOf(host: string, lookup: LookupFunction): Promise<readonly string[]> {
  if (isIP(host) !== 0) return Promise.resolve([host]);
  return new Promise((resolve, reject) =>
    lookup(host, { all: true }, (error, found) => {
      if (error) reject(error);
      else resolve(typeof found === 'string' ? [found] : found.slice(0, addressesMax).map(({ address }) => address));
    }),
  );
}
