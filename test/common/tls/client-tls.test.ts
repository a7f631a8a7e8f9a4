// Our client over TLS with our port: which servers are trusted, what errors say, and that only
// HTTP/2 is accepted.

import { readFileSync } from 'node:fs';
import { createServer } from 'node:tls';
import type { ExecutionContext } from 'ava';
import type { ClusterClient } from '../../../common/client/cluster-client.ts';
import { networkClient } from '../../../common/client/network-client.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../common/log.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { StartError, UsageError } from '../../../common/runtime/role.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import { type ClientTlsValues, type ClientTlsWishes, readClientTls } from '../../../common/tls/client-tls.ts';
import { PutRequest, RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import { certificates } from '../../harness/certificates.ts';
import { eventually } from '../../harness/eventually.ts';
import { withOpenssl } from '../../harness/tools.ts';
import { startServer } from '../port/gateway/gateway-server.ts';
import { listenerTls, startTlsServer } from './tls-port.ts';

const nothing: ClientTlsValues = { cacert: '', cert: '', key: '', insecureSkipTlsVerify: false };

function client(
  t: ExecutionContext,
  endpoint: string,
  values: Partial<ClientTlsValues> = {},
  wishes: ClientTlsWishes = {},
): ClusterClient {
  const ours = networkClient({
    endpoints: endpoint,
    tls: readClientTls({ ...nothing, ...values }, wishes),
    clock: realClock,
    random: systemRandom,
    log: silentLogger,
    connectTimeoutMs: 30_000,
  });
  t.teardown(() => ours.close());
  return ours;
}

async function count(ours: ClusterClient): Promise<number> {
  const call = outgoingCall({ timeoutMs: 30_000, peer: 'test' });
  await ours.put(PutRequest.create({ key: Buffer.from('a') }), call);
  return (await ours.range(RangeRequest.create({ key: Buffer.from('a') }), call)).count;
}

/** The reason why calls fail. */
async function refusal(ours: ClusterClient): Promise<string> {
  // On a busy machine, a call may time out before the handshake has an outcome.
  return eventually('an answer or a reason', async () => {
    const call = outgoingCall({ timeoutMs: 1_500, peer: 'test' });
    try {
      await ours.range(RangeRequest.create({ key: Buffer.from('a') }), call);
      return 'answered';
    } catch {
      const all = ours.endpointStatus();
      if (all.some(({ error }) => error === undefined)) return undefined;
      return all.map(({ endpoint, error }) => `${endpoint}: ${error}`).join();
    }
  });
}

withOpenssl(
  'calls over TLS: by CA, by client certificate, unverified, and without a scheme when a CA is given',
  async (t) => {
    const ca = await certificates(t);
    const plain = await startTlsServer(t, listenerTls(await ca.issue('server')));
    const url = `https://127.0.0.1:${plain.port}`;
    t.is(await count(client(t, url, { cacert: ca.cert })), 1);
    t.is(await count(client(t, `https://localhost:${plain.port}`, { cacert: ca.cert })), 1);
    t.is(await count(client(t, `127.0.0.1:${plain.port}`, { cacert: ca.cert })), 1);
    t.is(await count(client(t, url, { insecureSkipTlsVerify: true })), 1);
    t.is(await count(client(t, `127.0.0.1:${plain.port}`, { insecureSkipTlsVerify: true }, { isAsked: true })), 1);
    const files = listenerTls(await ca.issue('server'), { trustedCaFile: ca.cert, clientCertAuth: true });
    const strict = await startTlsServer(t, files);
    t.is(await count(client(t, `https://127.0.0.1:${strict.port}`, { cacert: ca.cert, ...(await ca.issue('me')) })), 1);
  },
);

withOpenssl('an untrusted server is named, with the remedy', async (t) => {
  const ca = await certificates(t);
  const expired = { from: '20200101000000Z', to: '20200102000000Z' };
  const good = await startTlsServer(t, listenerTls(await ca.issue('server')));
  const old = await startTlsServer(t, listenerTls(await ca.issue('old', expired)));
  const elsewhere = await startTlsServer(t, listenerTls(await ca.issue('elsewhere', { names: 'DNS:else.example' })));
  const url = (port: number): string => `https://127.0.0.1:${port}`;
  const trust = { cacert: ca.cert };
  t.is(
    await refusal(client(t, url(good.port))),
    `${url(good.port)}: the server's certificate is not trusted: unable to verify the first certificate; name its CA with --cacert`,
  );
  const stranger = await ca.another('other');
  t.regex(await refusal(client(t, url(good.port), { cacert: stranger.cert })), /not trusted: .*--cacert$/);
  t.is(
    await refusal(client(t, url(old.port), trust)),
    `${url(old.port)}: the server's certificate was refused: certificate has expired by the clock of this machine`,
  );
  t.regex(
    await refusal(client(t, url(elsewhere.port), trust)),
    /the server's certificate is for another name: .*127\.0\.0\.1 is not in the cert's list/,
  );
  // With discovery by DNS, the domain is checked, not the host that a record names.
  t.is(await count(client(t, url(elsewhere.port), trust, { serverName: 'else.example' })), 1);
  t.regex(await refusal(client(t, url(good.port), trust, { serverName: 'else.example' })), /is for another name/);
});

withOpenssl('if a server refuses us, the error has its reason, as far as it is known', async (t) => {
  const ca = await certificates(t);
  const files = listenerTls(await ca.issue('server'), { trustedCaFile: ca.cert });
  const { port } = await startTlsServer(t, files);
  const url = `https://127.0.0.1:${port}`;
  t.regex(
    await refusal(client(t, url, { cacert: ca.cert })),
    /refuses the TLS handshake: .*certificate required; does it ask for a client certificate\? \(--cert, --key\)/,
  );
  const stranger = await (await ca.another('other')).issue('stranger');
  t.regex(
    await refusal(client(t, url, { cacert: ca.cert, ...stranger })),
    /perhaps it does not accept the client certificate \(--cert, --key\)/,
  );
});

withOpenssl(
  'TLS to a plaintext port, plaintext to a TLS port, and TLS without HTTP/2 have different errors',
  async (t) => {
    const ca = await certificates(t);
    const trust = { cacert: ca.cert };
    const server = await ca.issue('server');
    const plain = await startServer(t);
    t.regex(
      await refusal(client(t, `https://127.0.0.1:${plain.port}`, trust)),
      /: the server does not speak TLS: use http:\/\/$/,
    );
    const secure = await startTlsServer(t, listenerTls(server));
    t.regex(
      await refusal(client(t, `http://127.0.0.1:${secure.port}`)),
      /: connection closed by peer: perhaps it speaks TLS \(https:\/\/\)$/,
    );
    const pem = { cert: readFileSync(server.cert), key: readFileSync(server.key) };
    for (const ALPNProtocols of [['http/1.1'], undefined]) {
      const old = createServer({ ...pem, ...(ALPNProtocols === undefined ? {} : { ALPNProtocols }) }, (socket) => {
        socket.on('error', () => {});
        t.teardown(() => socket.destroy());
      });
      await new Promise<void>((resolve) => old.listen(0, '127.0.0.1', resolve));
      t.teardown(() => old.close());
      const { port } = old.address() as { port: number };
      t.regex(
        await refusal(client(t, `https://127.0.0.1:${port}`, trust)),
        /: the server does not speak HTTP\/2 over TLS \(ALPN h2\)$/,
      );
    }
  },
);

withOpenssl('unusable files are refused before any connection is made', async (t) => {
  const ca = await certificates(t);
  const { cert } = await ca.issue('one');
  const { key } = await ca.issue('two');
  const read =
    (values: Partial<ClientTlsValues>, wishes: ClientTlsWishes = {}) =>
    () =>
      readClientTls({ ...nothing, ...values }, wishes);
  t.throws(read({ cacert: '/nowhere.pem' }), {
    instanceOf: StartError,
    message: /^--cacert \/nowhere.pem: cannot be read/,
  });
  t.throws(read({ cert }), { instanceOf: UsageError, message: /^--cert, --key: KeyFile and CertFile must both/ });
  t.throws(read({ cert, key }), { instanceOf: StartError, message: /the key does not match the certificate$/ });
  t.throws(read({ cacert: key }, { prefix: 'dest-' }), { message: /^--dest-cacert .*: contains no PEM certificate$/ });
});
