// A TCP check: passing if a connection is accepted, and with TLS, if the certificate is valid.
// Sends nothing else.

import type { LookupFunction } from 'node:net';
import { describeFailure, type Probe, type ProbeResult, probeFailure, probeResult } from './probe.ts';
import { openProbeSocket, readyEvent, type SocketTarget, shownTarget } from './probe-socket.ts';

/** Without `lookup`, the system resolves host names. */
export function tcpProbe(target: SocketTarget, lookup: LookupFunction): Probe {
  const name = shownTarget(target);
  return (signal) =>
    new Promise<ProbeResult>((resolve) => {
      const socket = openProbeSocket(target, lookup);
      const settle = (result: ProbeResult): void => {
        signal.removeEventListener('abort', abort);
        // A reset instead of FIN would be faster, but would appear as an error in the log of the
        // probed service.
        socket.destroy();
        resolve(result);
      };
      const abort = (): void => settle(probeResult('critical', `TCP connect ${name}: aborted`));
      socket.on(readyEvent(target), () => settle(probeResult('passing', `TCP connect ${name}: Success`)));
      socket.on('error', (error) => {
        // Node's message repeats the target, unless it is a host name.
        const reason = describeFailure(error).replace(/^connect (\w+) (.*)$/, (text, code, place) =>
          place === name ? code : text,
        );
        settle(probeFailure(`TCP connect ${name}`, error, reason));
      });
      socket.on('close', () => settle(probeResult('critical', `TCP connect ${name}: the connection was closed`)));
      if (signal.aborted) abort();
      else signal.addEventListener('abort', abort, { once: true });
    });
}
