// The port for other members as clients with and without a certificate see it.

import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import type { CertificateFiles } from '../harness/certificates.ts';

export interface PeerClient {
  readonly port: number;
  readonly ca: string;
  readonly certificate: CertificateFiles | undefined;
}

/** Whether the port lets the client ask. `asked` is `GET /path` or `UPGRADE /path`. */
export function peerAnswers({ port, ca, certificate }: PeerClient, asked: string): Promise<boolean> {
  const [verb, path] = asked.split(' ');
  const upgrade = {
    connection: 'upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==',
  };
  return new Promise((resolve, reject) => {
    const sent = request({
      ...{ host: '127.0.0.1', port, path, agent: false, ca: readFileSync(ca) },
      ...(certificate === undefined
        ? {}
        : { cert: readFileSync(certificate.cert), key: readFileSync(certificate.key) }),
      headers: verb === 'UPGRADE' ? upgrade : {},
    });
    sent.on('response', (response) => {
      response.resume();
      resolve(response.statusCode !== 403);
    });
    sent.on('upgrade', (_, socket) => {
      socket.destroy();
      reject(new Error(`${asked}: a client that is no member was accepted`));
    });
    sent.on('error', (error: NodeJS.ErrnoException) => {
      if (/alert|ECONNRESET|socket hang up/i.test(`${error.code} ${error.message}`)) resolve(false);
      else reject(error);
    });
    sent.end();
  });
}
