// The simulator's model of a handshake agrees with real ones, on generated chains and dates.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type TLSSocket } from 'node:tls';
import test from 'ava';
import { newGeneration } from '../../../access/trust/authority.ts';
import { type Random, seededRandom } from '../../../common/runtime/random.ts';
import { pemTls } from '../../../common/tls/client-tls.ts';
import { always, issueCertificate } from '../../../common/x509/issue-certificate.ts';
import { withLimits } from '../../harness/limited-authority.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { verdict } from './handshake.ts';

const hourMs = 3_600_000;

function generate(random: Random) {
  const nowMs = Date.now();
  const period = () => {
    const fromMs = nowMs + [2, -5, -1][Math.min(2, random.below(12))]! * hourMs;
    return { fromMs, toMs: fromMs + 3 * hourMs };
  };
  const limits = () => ({ ...period(), pathLength: [0, 1, undefined][Math.min(2, random.below(6))] });
  const issuerOf = ({ certificate, key }) => ({
    certificate: new X509Certificate(certificate),
    key: createPrivateKey(key),
  });
  const lineage = [newGeneration('0')];
  for (let more = random.below(4); more > 0; more--)
    lineage.unshift(newGeneration(String(lineage.length), issuerOf(lineage[0])));
  const signer = random.below(Math.min(2, lineage.length));
  const crosses = lineage
    .slice(signer, -1)
    .map(({ cross }, at) => withLimits(cross!, lineage[signer + at + 1]!.key, limits()));
  const usages = [['server'], ['client'], ['server', 'client']][Math.min(2, random.below(8))];
  const names = [random.below(10) === 0 ? 'other' : 'localhost'];
  const leaf = issueCertificate({ commonName: 'leaf', names, usages, ...period() }, issuerOf(lineage[signer]));
  const trusted = [...lineage.filter(() => random.below(2) === 0), newGeneration('stranger')];
  return {
    key: leaf.key,
    shown: leaf.certificate + crosses.slice(0, random.below(8)).join(''),
    trusted: trusted.map(({ certificate, key }) => withLimits(certificate, key, limits())).join(''),
    nowMs,
  };
}

/** The error with which the client, or else the server, refuses the other's certificate. */
async function realVerdict({ key, shown, trusted }: ReturnType<typeof generate>, side: 'client' | 'server') {
  const any = issueCertificate({ names: ['localhost'], usages: ['server'], ...always });
  const own = { cert: shown, key };
  const server = createServer(
    side === 'server'
      ? { cert: any.certificate, key: any.key, ca: trusted, requestCert: true, rejectUnauthorized: false }
      : own,
  );
  server.on('secureConnection', (socket) => socket.on('error', () => {}));
  await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
  const place = { host: '127.0.0.1', port: (server.address() as AddressInfo).port, servername: 'localhost' };
  const client = connect({
    ...place,
    ...(side === 'server' ? own : { secureContext: pemTls({ ca: trusted }).context() }),
    rejectUnauthorized: false,
  });
  const [[accepted]] = await Promise.all([nextEvent(server, 'secureConnection'), nextEvent(client, 'secureConnect')]);
  const { authorizationError } = side === 'server' ? (accepted as TLSSocket) : client;
  client.destroy();
  server.close();
  return authorizationError ? String(authorizationError) : undefined;
}

test('the model accepts exactly what a real client and a real server accept', async (t) => {
  const random = seededRandom(53);
  const seen = new Set<string | undefined>();
  for (let round = 0; round < 300; round++) {
    const chain = generate(random);
    const side = round % 2 === 0 ? 'client' : 'server';
    const [modelled, real] = [
      verdict({ ...chain, ...(side === 'client' && { host: 'localhost' }) }),
      await realVerdict(chain, side),
    ];
    // Of several errors, Node reports the last.
    t.is(modelled === undefined, real === undefined, `round ${round}: ${modelled} in the model, but ${real}`);
    seen.add(modelled);
  }
  t.is(seen.size, 7, [...seen].join());
});
