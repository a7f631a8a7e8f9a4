import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { connect } from 'node:tls';
import { promisify } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { loadOptions } from '../../../common/config/load-options.ts';
import { UsageError } from '../../../common/runtime/role.ts';
import { options, type RunningDns } from '../../../dns/main.ts';
import { readSettings } from '../../../dns/options.ts';
import { type CertificateAuthority, certificates } from '../../harness/certificates.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { withOpenssl, withTools } from '../../harness/tools.ts';
import { buildQuery } from '../harness/build-query.ts';
import { decodeMessage } from '../harness/decode-message.ts';
import { startDns } from '../harness/running-dns.ts';
import { manyInstances } from '../harness/zone-view.ts';

const run = promisify(execFile);

async function startSecure(
  t: ExecutionContext,
): Promise<{ authority: CertificateAuthority; role: RunningDns; port: number }> {
  const authority = await certificates(t);
  const { cert, key } = await authority.issue('dns');
  const flags = ['--tls-listen', '127.0.0.1:0', '--cert-file', cert, '--key-file', key];
  const { role } = await startDns(t, flags, manyInstances('web', 100));
  const port = Number(/^dns over TLS 127\.0\.0\.1:(\d+)$/.exec(role.addresses[1]!)![1]);
  return { authority, role, port };
}

withTools('openssl', 'kdig')('kdig gets whole answers over TLS, and checks the certificate', async (t) => {
  const { authority, port } = await startSecure(t);
  const name = '_web._tcp.service.rollcall.internal';
  const wishes = ['+tls', `+tls-ca=${authority.cert}`, '+tls-hostname=localhost', '+short'];
  const { stdout } = await run('kdig', ['@127.0.0.1', '-p', String(port), name, 'SRV', ...wishes]);
  t.is(stdout.trim().split('\n').length, 100);
});

withOpenssl('queries in one piece are all answered, also after the client has ended its side', async (t) => {
  const { authority, role, port } = await startSecure(t);
  const queries = [1, 2, 3].map((id) => buildQuery('web.service.rollcall.internal', { id }));
  const ca = await readFile(authority.cert);
  for (const ALPNProtocols of [['dot'], undefined]) {
    const socket = connect({
      port,
      host: '127.0.0.1',
      ca,
      servername: 'localhost',
      ...(ALPNProtocols && { ALPNProtocols }),
    });
    socket.end(Buffer.concat(queries.flatMap((query) => [Buffer.of(0, query.length), query])));
    const chunks: Buffer[] = [];
    for await (const chunk of socket) chunks.push(chunk as Buffer);
    let rest = Buffer.concat(chunks);
    const ids: number[] = [];
    while (rest.length > 0) {
      const end = 2 + rest.readUInt16BE(0);
      ids.push(decodeMessage(rest.subarray(2, end)).id);
      rest = rest.subarray(end);
    }
    t.deepEqual(ids, [1, 2, 3]);
  }
  // An open connection does not keep the role from stopping.
  const idle = connect({ port, host: '127.0.0.1', ca, servername: 'localhost' });
  await nextEvent(idle, 'secureConnect');
  idle.on('error', () => {});
  await role.stop();
  t.pass();
});

test('addresses for TLS have port 853 unless they name another one, and need a certificate', (t) => {
  const settings = (...argv: readonly string[]) =>
    readSettings(loadOptions(options, { argv, env: {}, prefixes: ['X_'] }).values);
  const files = ['--cert-file', 'c', '--key-file', 'k'];
  t.deepEqual(settings('--tls-listen', '10.0.0.1,[::1]:8853,:853', ...files).tlsListen, [
    { host: '10.0.0.1', port: 853, isSecure: true },
    { host: '::1', port: 8853, isSecure: true },
    { host: '', port: 853, isSecure: true },
  ]);
  t.throws(() => settings('--tls-listen', '10.0.0.1'), { instanceOf: UsageError, message: /one needs the other/ });
  t.throws(() => settings(...files), { instanceOf: UsageError, message: /one needs the other/ });
  t.throws(() => settings('--tls-listen', 'dns.example.com', ...files), { instanceOf: UsageError, message: /is not/ });
});
