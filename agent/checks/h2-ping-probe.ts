// Adapter: an H2PING check, passing if an HTTP/2 server answers a PING.

import type { LookupFunction } from 'node:net';
import { lateLibraries } from '../../common/runtime/late-libraries.ts';
import { type Probe, type ProbeResult, probeFailure, probeResult } from './probe.ts';
import { openProbeSocket, type SocketTarget, shownTarget } from './probe-socket.ts';

/** In MB; a PING needs almost none. */
const sessionMemoryMax = 1;

export function h2PingProbe(target: SocketTarget, lookup: LookupFunction): Probe {
  const { connect } = lateLibraries.http2();
  const name = shownTarget(target);
  return (signal) =>
    new Promise<ProbeResult>((resolve) => {
      const session = connect(`${target.tls === undefined ? 'http' : 'https'}://${name}`, {
        createConnection: () => openProbeSocket(target, lookup, ['h2']),
        maxSessionMemory: sessionMemoryMax,
      });
      const settle = (result: ProbeResult): void => {
        signal.removeEventListener('abort', abort);
        session.destroy();
        resolve(result);
      };
      const fail = (error: unknown): void => settle(probeFailure(`HTTP/2 PING ${name}`, error));
      const abort = (): void => fail('aborted');
      session.on('error', fail);
      session.on('close', () => fail('the connection was closed'));
      // The server's SETTINGS show that it speaks HTTP/2.
      session.on('remoteSettings', () => {
        session.ping((error) => {
          if (error === null) settle(probeResult('passing', `HTTP/2 PING ${name}: Success`));
          else fail(error);
        });
      });
      if (signal.aborted) abort();
      else signal.addEventListener('abort', abort, { once: true });
    });
}
