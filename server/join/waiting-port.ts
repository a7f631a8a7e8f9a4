// Adapter: the client port of a core node that has no data and waits for its cluster. It tells the
// other core nodes just that, with a certificate of their CA. Every other request gets status 503.

import { createServer } from 'node:https';
import { joinPaths, type WaitingBody } from '../../access/trust/join-routes.ts';
import { listenFailure } from '../../common/port/listener/listen-failure.ts';
import { StartError } from '../../common/runtime/role.ts';
import { protocolOptions } from '../../common/tls/protocol.ts';
import type { ListenUrl } from '../options/tls-config.ts';

const connectionsMax = 256;
const idleMsMax = 5_000;
const refusal: WaitingBody = { error: 'it has no data, and waits for the other core nodes', isWaiting: true };

/** PEM. */
export interface WaitingCertificate {
  readonly cert: string;
  readonly key: string;
}

/** Listens until `work` has ended. Rejects with a StartError if a port cannot be opened. */
export async function whileWaiting<T>(
  urls: readonly ListenUrl[],
  certificate: WaitingCertificate,
  work: () => Promise<T>,
): Promise<T> {
  const closers: (() => Promise<unknown>)[] = [];
  try {
    for (const url of urls.filter(({ path }) => path === undefined)) {
      const options = { ...protocolOptions(), ...certificate, handshakeTimeout: idleMsMax };
      const server = createServer(options, (request, response) => {
        const isAsked = request.url === joinPaths.waiting;
        response.writeHead(isAsked ? 200 : 503, { 'content-type': 'application/json', connection: 'close' });
        response.end(JSON.stringify(isAsked ? {} : refusal));
      });
      server.maxConnections = connectionsMax;
      server.setTimeout(idleMsMax);
      closers.push(() => new Promise((closed) => server.close(closed).closeAllConnections()));
      await new Promise<void>((resolve, reject) => {
        server.on('error', (error) => reject(new StartError(listenFailure(error, url, '--address'), { cause: error })));
        server.listen({ host: url.host || undefined, port: url.port }, resolve);
      });
    }
    return await work();
  } finally {
    await Promise.all(closers.map((close) => close()));
  }
}
