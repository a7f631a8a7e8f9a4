// TLS on a client port, tested with Node's own TLS client: what is negotiated, which clients are
// accepted, and how many resources an unauthenticated client can take.

import type { X509Certificate } from 'node:crypto';
import { copyFileSync, readFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import type { ConnectionOptions } from 'node:tls';
import type { ExecutionContext } from 'ava';
import { urlOf } from '../../../common/port/serve/client-port.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { StartError } from '../../../common/runtime/role.ts';
import { type ListenerTlsValues, readServerTls } from '../../../common/tls/server-tls.ts';
import { TlsAcceptor } from '../../../common/tls/tls-acceptor.ts';
import { type CertificateAuthority, type CertificateFiles, certificates } from '../../harness/certificates.ts';
import { eventually } from '../../harness/eventually.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { withOpenssl } from '../../harness/tools.ts';
import { rawConnection, startServer } from '../port/gateway/gateway-server.ts';
import { listenerTls, secured, startTlsServer, warnings } from './tls-port.ts';

const read = (path: string): Buffer => readFileSync(path);

withOpenssl(
  'ALPN chooses between HTTP/2 and HTTP/1.1, whatever the client’s order; without ALPN, the first bytes decide',
  async (t) => {
    const ca = await certificates(t);
    const { port } = await startTlsServer(t, listenerTls(await ca.issue('server')));
    const trust = { ca: read(ca.cert) };
    t.is((await secured(t, port, { ...trust, ALPNProtocols: ['http/1.1', 'h2'] })).alpnProtocol, 'h2');
    t.is((await secured(t, port, { ...trust, ALPNProtocols: ['http/1.1', 'x'] })).alpnProtocol, 'http/1.1');
    await t.throwsAsync(secured(t, port, { ...trust, ALPNProtocols: ['x'] }), { message: /no application protocol/ });
    for (const [sent, expected] of [
      ['GET /version HTTP/1.1\r\nHost: x\r\n\r\n', 'HTTP/1.1 200 OK'],
      // The server answers a preface and empty SETTINGS with SETTINGS: three entries in a frame of
      // type 4.
      ['PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0', '\0\0\x12\x04'],
    ] as const) {
      const socket = await secured(t, port, trust);
      t.is(socket.alpnProtocol, false);
      const chunks: Buffer[] = [];
      socket.on('data', (chunk) => chunks.push(chunk));
      socket.write(sent, 'latin1');
      await eventually('an answer', () => chunks.length > 0);
      t.true(Buffer.concat(chunks).toString('latin1').startsWith(expected));
    }
  },
);

withOpenssl('a client that has ended its half over HTTP/1.1 still gets its answer', async (t) => {
  const ca = await certificates(t);
  const { port } = await startTlsServer(t, listenerTls(await ca.issue('server')));
  const socket = await secured(t, port, { ca: read(ca.cert) });
  socket.allowHalfOpen = true;
  let text = '';
  socket.on('data', (chunk) => {
    text += chunk;
  });
  socket.end('GET /version HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n');
  await eventually('the answer', () => text.includes('etcdserver'));
  t.pass();
});

withOpenssl('TLS 1.1, cipher suites that HTTP/2 prohibits, and renegotiation are refused', async (t) => {
  const ca = await certificates(t);
  const { port } = await startTlsServer(t, listenerTls(await ca.issue('server')));
  const trust = { ca: read(ca.cert) };
  const old = { ...trust, minVersion: 'TLSv1.1', maxVersion: 'TLSv1.1', ciphers: 'ALL:@SECLEVEL=0' } as const;
  await t.throwsAsync(secured(t, port, old), { message: /protocol version|unsupported protocol/ });
  const prohibited = { ...trust, maxVersion: 'TLSv1.2', ciphers: 'ECDHE-ECDSA-AES128-SHA256' } as const;
  await t.throwsAsync(secured(t, port, prohibited), { message: /handshake failure/ });
  const socket = await secured(t, port, { ...trust, maxVersion: 'TLSv1.2' });
  t.regex(socket.getCipher().name, /^ECDHE-ECDSA-AES128-GCM/);
  const refusal = await new Promise<Error | null>((resolve) => {
    socket.on('error', resolve);
    socket.renegotiate({}, resolve);
  });
  t.regex(String(refusal?.message), /no renegotiation/);
});

withOpenssl('a listener offers only the versions and cipher suites that were chosen for it', async (t) => {
  const ca = await certificates(t);
  const trust = { ca: read(ca.cert) };
  const values = listenerTls(await ca.issue('server'));
  const newest = await startTlsServer(t, { ...values, protocols: { minVersion: 'TLSv1.3' } });
  await t.throwsAsync(secured(t, newest.port, { ...trust, maxVersion: 'TLSv1.2' }), { message: /protocol version/ });
  const one = await startTlsServer(t, { ...values, protocols: { ciphers: 'ECDHE-ECDSA-AES256-GCM-SHA384' } });
  const socket = await secured(t, one.port, { ...trust, maxVersion: 'TLSv1.2' });
  t.is(socket.getCipher().name, 'ECDHE-ECDSA-AES256-GCM-SHA384');
});

withOpenssl(
  'client certificates: a valid one is accepted; a wrong one, an expired one and none are refused and logged',
  async (t) => {
    const ca = await certificates(t);
    const { log, lines } = warnings();
    // As in etcd, the CA option alone makes the server request certificates.
    const values = listenerTls(await ca.issue('server'), { trustedCaFile: ca.cert });
    const { port } = await startTlsServer(t, values, log);
    const outcome = async (files?: CertificateFiles, options: ConnectionOptions = {}): Promise<string> => {
      const own = files === undefined ? {} : { cert: read(files.cert), key: read(files.key) };
      const socket = await secured(t, port, { ca: read(ca.cert), ...own, ...options });
      let text = '';
      socket.on('error', ({ message }) => {
        text = /alert [a-z ]+/.exec(message)?.[0] ?? '';
      });
      socket.on('data', (chunk) => {
        text += chunk;
      });
      socket.write('GET /version HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n');
      await eventually('its end', () => socket.destroyed);
      return text.split('\r', 1)[0]!;
    };
    t.is(await outcome(await ca.issue('client')), 'HTTP/1.1 200 OK');
    t.deepEqual(lines, []);
    const stranger = await (await ca.another('other')).issue('stranger');
    const expired = await ca.issue('expired', { from: '20200101000000Z', to: '20200102000000Z' });
    t.is(await outcome(stranger), '');
    t.is(await outcome(expired), '');
    t.is(await outcome(), 'alert certificate required');
    await t.throwsAsync(outcome(stranger, { maxVersion: 'TLSv1.2' }), { code: 'ECONNRESET' });
    const foreign = 'refused a client certificate: its CA is not trusted (UNABLE_TO_VERIFY_LEAF_SIGNATURE)';
    await eventually('the lines', () => lines.length === 4);
    t.deepEqual(lines, [
      `${foreign} peer=127.0.0.1`,
      'refused a client certificate: it has expired (CERT_HAS_EXPIRED) peer=127.0.0.1',
      'refused a client without a certificate peer=127.0.0.1',
      `${foreign} peer=127.0.0.1`,
    ]);
  },
);

withOpenssl('revoked certificates and names that are not allowed are refused, whatever the CA says', async (t) => {
  const ca = await certificates(t);
  const [alice, bob, eve] = [
    await ca.issue('alice'),
    await ca.issue('bob', { names: 'DNS:*.b.example' }),
    await ca.issue('eve'),
  ];
  const server = await ca.issue('server');
  const refusal = async (wishes: Partial<ListenerTlsValues>, files: CertificateFiles): Promise<string> => {
    const { log, lines } = warnings();
    const { port } = await startTlsServer(t, listenerTls(server, { trustedCaFile: ca.cert, ...wishes }), log);
    const socket = await secured(t, port, { ca: read(ca.cert), cert: read(files.cert), key: read(files.key) });
    socket.write('GET /version HTTP/1.1\r\nHost: x\r\n\r\n');
    const outcome = await new Promise<string>((resolve) => {
      socket.once('data', () => resolve('served'));
      socket.on('error', () => {}).once('close', () => resolve('closed'));
    });
    return [outcome, ...lines].join('; ').replace(/ \(serial number \w+\)/, '');
  };
  const refused = (why: string): string => `refused a client certificate: it ${why} peer=127.0.0.1`;
  const crlFile = await ca.revocationList(eve);
  t.is(await refusal({ crlFile }, eve), `closed; ${refused('is revoked')}`);
  t.is(await refusal({ crlFile }, alice), 'served');
  const commonNames = { allowed: { commonNames: ['alice', 'carol'], hostnames: [] } };
  t.is(await refusal(commonNames, alice), 'served');
  const wrongName = refused('has the common name "bob", not alice or carol');
  t.is(await refusal(commonNames, bob), `closed; ${wrongName}`);
  const hostnames = { allowed: { commonNames: [], hostnames: ['x.b.example'] } };
  t.is(await refusal(hostnames, bob), 'served');
  t.is(await refusal(hostnames, alice), `closed; ${refused('is not issued to x.b.example')}`);
});

withOpenssl('a certificate can be refused after a lookup that takes a while', async (t) => {
  const ca = await certificates(t);
  const { log, lines } = warnings();
  const objection = async (_: X509Certificate, address: string): Promise<string | undefined> => {
    await new Promise((resolve) => setImmediate(resolve));
    return lines.length === 0 ? `${address} is nobody` : undefined;
  };
  const values = listenerTls(await ca.issue('server'), { trustedCaFile: ca.cert, objection });
  const { port } = await startTlsServer(t, values, log);
  const files = await ca.issue('client');
  const identity = { ca: read(ca.cert), cert: read(files.cert), key: read(files.key) };
  const first = await secured(t, port, identity);
  await eventually('its end', () => first.destroyed);
  t.deepEqual(lines, ['refused a client certificate: 127.0.0.1 is nobody peer=127.0.0.1']);
  const second = await secured(t, port, identity);
  // Sent before the lookup has ended.
  second.write('GET /version HTTP/1.1\r\nHost: x\r\n\r\n');
  t.regex(String((await nextEvent(second, 'data'))[0]), /^HTTP\/1.1 200 OK/);
});

withOpenssl('plaintext is refused with a log line that says so, and a flood of it does not fill the log', async (t) => {
  const ca = await certificates(t);
  const { log, lines } = warnings();
  const { port } = await startTlsServer(t, listenerTls(await ca.issue('server')), log);
  for (let count = 0; count < 40; count++) {
    const plain = await rawConnection(t, port);
    plain.send('GET /version HTTP/1.1\r\nHost: x\r\n\r\n');
    await eventually('its end', () => plain.closed());
  }
  t.is(lines[0], 'a client does not speak TLS on a TLS port peer=127.0.0.1');
  t.true(lines.length >= 20 && lines.length < 25, `${lines.length} lines`);
});

withOpenssl('a client that only looks whether the port is open is not reported', async (t) => {
  const ca = await certificates(t);
  const { log, lines } = warnings();
  const { port } = await startTlsServer(t, listenerTls(await ca.issue('server')), log);
  const connected = async (): Promise<Socket> => {
    const socket = connect({ host: '127.0.0.1', port });
    await nextEvent(socket, 'connect');
    return socket;
  };
  (await connected()).destroy();
  const started = await connected();
  // The header of a handshake record, without the record.
  started.end(Buffer.of(0x16, 3, 1, 1, 0));
  await eventually('the report', () => lines.length > 0);
  t.deepEqual(
    lines.map((line) => line.replace(/ peer=.*/, '')),
    ['a client aborted the TLS handshake; only its own log can say why'],
  );
});

withOpenssl('while clients change over, a client port takes every protocol with and without TLS', async (t) => {
  const ca = await certificates(t);
  const tls = readServerTls(listenerTls(await ca.issue('server')));
  const { port, served } = await startServer(t, { listen: [{ host: '127.0.0.1', port: 0, tls, alsoPlain: true }] });
  t.is(urlOf(served.addresses[0]!), `http://127.0.0.1:${port}`);
  const trust = { ca: read(ca.cert) };
  t.is((await secured(t, port, { ...trust, ALPNProtocols: ['h2'] })).alpnProtocol, 'h2');
  for (const [sent, expected] of [
    ['GET /version HTTP/1.1\r\nHost: x\r\n\r\n', 'HTTP/1.1 200 OK'],
    ['PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0', '\0\0\x12\x04'],
  ] as const) {
    const plain = await rawConnection(t, port);
    plain.send(Buffer.from(sent, 'latin1'));
    await eventually('a plain answer', () => plain.received().startsWith(expected));
    const socket = await secured(t, port, trust);
    socket.write(sent, 'latin1');
    t.true(String((await nextEvent(socket, 'data'))[0].toString('latin1')).startsWith(expected));
  }
});

withOpenssl('unfinished handshakes are limited in number and time, and end with the port', async (t) => {
  const ca = await certificates(t);
  const { log, lines } = warnings();
  const tls = readServerTls(listenerTls(await ca.issue('server')));
  const bounds = { handshakesMax: 3, handshakeTimeoutMs: 2_000 };
  const clock = new SimulatedClock();
  const port = await acceptWith(t, new TlsAcceptor({ tls, clock, log, secured: () => {}, ...bounds }));
  const silent = await Promise.all(Array.from({ length: 3 }, () => rawConnection(t, port)));
  silent.push(await rawConnection(t, port));
  await eventually('the oldest to be closed', () => silent.filter(({ closed }) => closed()).length === 1);
  t.is(lines.filter((line) => line.startsWith('too many TLS handshakes')).length, 1);
  clock.advance(bounds.handshakeTimeoutMs);
  await eventually('the others to be closed', () => silent.every(({ closed }) => closed()));
  t.is(lines.filter((line) => line.startsWith('a TLS handshake timed out')).length, 3);
  // Those slots are free again, and a connection whose handshake is complete takes none.
  const trust = { ca: read(ca.cert) };
  await Promise.all(Array.from({ length: 3 }, () => secured(t, port, trust)));
  await t.notThrowsAsync(secured(t, port, trust));

  const patient = new TlsAcceptor({ tls, clock: realClock, log, secured: () => {} });
  const unfinished = await rawConnection(t, await acceptWith(t, patient));
  unfinished.send(Buffer.from('160301', 'hex'));
  await new Promise((resolve) => setImmediate(resolve));
  patient.close();
  await eventually('its end', () => unfinished.closed());
});

withOpenssl(
  'handshakes that come when a turn is used up wait for the next, and none is dropped for that',
  async (t) => {
    const ca = await certificates(t);
    const tls = readServerTls(listenerTls(await ca.issue('server')));
    const clock = new SimulatedClock();
    let done = 0;
    const acceptor = new TlsAcceptor({ tls, clock, log: warnings().log, secured: () => done++ });
    const accepted: Socket[] = [];
    const port = await acceptWith(t, {
      accept: (socket: Socket) => accepted.push(socket) && acceptor.accept(socket),
      close: () => acceptor.close(),
    } as never);
    const connect = () => secured(t, port, { ca: read(ca.cert) });
    await connect();
    await eventually('the first handshake', () => done === 1);
    clock.pause(20);
    const later = Promise.all(Array.from({ length: 5 }, connect));
    await eventually('five that wait', () => accepted.filter(({ readableLength }) => readableLength > 0).length === 5);
    t.is(done, 1);
    await clock.settle();
    await later;
  },
);

async function acceptWith(t: ExecutionContext, acceptor: TlsAcceptor): Promise<number> {
  const server = createServer((socket) => {
    socket.on('error', () => {});
    acceptor.accept(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    acceptor.close();
    server.close();
  });
  return (server.address() as { port: number }).port;
}

const broken: [what: string, files: (ca: CertificateAuthority) => Promise<[cert: string, key: string]>, RegExp][] = [
  [
    'a certificate that is not there',
    async (ca) => [`${ca.cert}.nowhere`, (await ca.issue('a')).key],
    /^--cert-file .*: cannot be read: ENOENT/,
  ],
  [
    'a key in place of a certificate',
    async (ca) => [(await ca.issue('a')).key, (await ca.issue('a')).key],
    /^--cert-file .*: contains no PEM certificate/,
  ],
  ['a certificate in place of a key', async (ca) => [ca.cert, ca.cert], /^--key-file .*: contains no PEM private key/],
  [
    "another certificate's key",
    async (ca) => [(await ca.issue('a')).cert, (await ca.issue('b')).key],
    /^--cert-file .*, --key-file .*: the key does not match the certificate/,
  ],
];
for (const [what, files, message] of broken) {
  withOpenssl(`a start with ${what} is refused, with the setting and the file`, async (t) => {
    const ca = await certificates(t);
    const [certFile, keyFile] = await files(ca);
    const values = { certFile, keyFile, trustedCaFile: '', clientCertAuth: false };
    t.throws(() => readServerTls(values), { instanceOf: StartError, message });
  });
}

withOpenssl('a certificate that has expired is served with a warning', async (t) => {
  const ca = await certificates(t);
  const { log, lines } = warnings();
  const expired = await ca.issue('expired', { from: '20200101000000Z', to: '20200102000000Z' });
  await startTlsServer(t, listenerTls(expired), log);
  t.deepEqual(lines, ['the certificate has expired (Jan  2 00:00:00 2020 GMT)']);
});

withOpenssl('new connections use new certificates and CAs; open ones continue', async (t) => {
  const [ca, other] = await certificates(t).then(async (own) => [own, await own.another('other')] as const);
  const [old, next, client] = [await ca.issue('old'), await other.issue('new'), await other.issue('client')];
  const directory = temporaryDirectory(t);
  const files = { cert: join(directory, 'cert'), key: join(directory, 'key'), ca: join(directory, 'ca') };
  const install = (pair: CertificateFiles, authority: string): void => {
    copyFileSync(pair.cert, files.cert);
    copyFileSync(pair.key, files.key);
    copyFileSync(authority, files.ca);
  };
  install(old, ca.cert);
  const { port } = await startTlsServer(t, listenerTls(files, { trustedCaFile: files.ca }));
  const known = await ca.issue('known');
  const before = await secured(t, port, { ca: read(ca.cert), cert: read(known.cert), key: read(known.key) });
  install(next, other.cert);
  const identity = { ca: read(other.cert), cert: read(client.cert), key: read(client.key) };
  await eventually('the new certificate', () => secured(t, port, identity));
  let text = '';
  before.on('data', (chunk) => {
    text += chunk;
  });
  before.write('GET /version HTTP/1.1\r\nHost: x\r\n\r\n');
  await eventually('an answer on the old connection', () => text.startsWith('HTTP/1.1 200 OK'));
  t.pass();
});

withOpenssl('the time for a handshake counts from the connection, and does not end a finished one', async (t) => {
  const ca = await certificates(t);
  const tls = readServerTls(listenerTls(await ca.issue('server')));
  const clock = new SimulatedClock();
  let isSecured = false;
  const acceptor = new TlsAcceptor({ tls, clock, log: warnings().log, secured: () => (isSecured = true) });
  const accepted: Socket[] = [];
  const port = await acceptWith(t, {
    accept: (socket: Socket) => accepted.push(socket) && acceptor.accept(socket),
    close: () => acceptor.close(),
  } as never);
  const slow = await rawConnection(t, port);
  await secured(t, port, { ca: read(ca.cert) });
  await eventually('the handshake', () => isSecured);
  clock.advance(18_000);
  slow.send(Buffer.from('160301', 'hex'));
  await eventually('its first bytes', () => accepted[0]!.bytesRead > 0);
  clock.advance(2_000);
  t.like(accepted, [{ destroyed: true }, { destroyed: false }]);
});

withOpenssl('handshakes begin in order, but the newest first once the oldest has waited for a second', async (t) => {
  const ca = await certificates(t);
  const tls = readServerTls(listenerTls(await ca.issue('server')));
  for (const [waitMs, expected] of [
    [900, [0, 1, 2]],
    [1_100, [2, 1, 0]],
  ] as const) {
    const clock = new SimulatedClock();
    const waitsMs = [];
    const onInputWait = (waitedMs) => waitsMs.push(waitedMs);
    const acceptor = new TlsAcceptor({ tls, clock, log: warnings().log, secured: () => {}, onInputWait });
    const accepted: Socket[] = [];
    const port = await acceptWith(t, {
      accept: (socket: Socket) => accepted.push(socket) && acceptor.accept(socket),
      close: () => acceptor.close(),
    } as never);
    const connect = () => secured(t, port, { ca: read(ca.cert) });
    await connect();
    clock.pause(20);
    const clients = [];
    const begun: number[] = [];
    for (const index of [0, 1, 2]) {
      clients.push(connect());
      await eventually('its first bytes', () => (accepted[index + 1]?.readableLength ?? 0) > 0);
      // Node adds listeners when TLS takes over the socket.
      accepted[index + 1]!.once('newListener', () => begun.push(index));
    }
    clock.pause(waitMs);
    await clock.settle();
    await Promise.all(clients);
    t.deepEqual(begun, [...expected]);
    t.deepEqual(waitsMs, [0, waitMs, waitMs, waitMs]);
  }
});
