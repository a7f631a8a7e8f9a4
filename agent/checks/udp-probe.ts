// A UDP check: critical if the host reports that nobody listens (an ICMP error), passing if there
// is any response or none. Silence is a success, because most services do not answer
// a datagram that they do not understand.

import { createSocket } from 'node:dgram';
import { isIPv6, type LookupFunction } from 'node:net';
import type { Clock } from '../../common/runtime/clock.ts';
import { type Probe, type ProbeResult, probeFailure, probeResult } from './probe.ts';
import { type SocketTarget, shownTarget } from './probe-socket.ts';

/** An ICMP error arrives within a round trip. */
const silenceMs = 1000;
const datagram = Buffer.from('rollcall check\n');

export function udpProbe(target: SocketTarget, clock: Clock, lookup: LookupFunction): Probe {
  const name = shownTarget(target);
  return async (signal, progress = {}) => {
    let address: string;
    try {
      address = await resolveHost(target.host, lookup);
    } catch (error) {
      return probeFailure(`UDP ${name}`, error);
    }
    const refusal = target.refusalAt?.({ host: address, port: target.port });
    if (refusal !== undefined) return probeResult('critical', `UDP ${name}: ${refusal}`);
    if (signal.aborted) return probeResult('critical', `UDP ${name}: aborted`);
    return new Promise<ProbeResult>((resolve) => {
      const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4');
      const settle = (result: ProbeResult): void => {
        if (settled) return;
        settled = true;
        silence.cancel();
        signal.removeEventListener('abort', abort);
        socket.close();
        resolve(result);
      };
      let settled = false;
      const silent = (): ProbeResult => probeResult('passing', `UDP ${name}: no error`);
      const silence = clock.after(silenceMs, () => settle(silent()));
      const abort = (): void => settle(probeResult('critical', `UDP ${name}: aborted`));
      const failed = (error: Error): void => settle(probeFailure(`UDP ${name}`, error));
      signal.addEventListener('abort', abort, { once: true });
      socket.on('error', failed);
      socket.on('message', () => settle(probeResult('passing', `UDP ${name}: Success`)));
      // Only a connected socket receives ICMP errors.
      socket.connect(target.port, address, (refused?: Error) => {
        if (settled) return;
        if (refused !== undefined) return failed(refused);
        socket.send(datagram, (error) => {
          if (error !== null) failed(error);
          // The timeout of the check may end before `silenceMs`.
          else progress.atTimeout = silent;
        });
      });
    });
  };
}

function resolveHost(host: string, lookup: LookupFunction): Promise<string> {
  return new Promise((resolve, reject) => {
    lookup(host, { all: false }, (error, address) => {
      if (error !== null) reject(error);
      else resolve(typeof address === 'string' ? address : (address[0]?.address ?? host));
    });
  });
}
