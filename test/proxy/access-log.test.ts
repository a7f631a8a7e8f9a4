import { mkdtempSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { connect } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { silentLogger } from '../../common/log.ts';
import { AccessLog } from '../../proxy/access-log.ts';
import { eventually } from '../harness/eventually.ts';
import { exchangeBytes, httpInstance, startPort, web } from './http/port.ts';

test('only its owner may read the log, also after a rotation', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'rollcall-access-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'access.log');
  const log = await AccessLog.open(path, silentLogger);
  renameSync(path, `${path}.1`);
  await log.reopen();
  log.write({ path: '/login' });
  await log.close();
  t.deepEqual(
    [path, `${path}.1`].map((file) => statSync(file).mode & 0o777),
    [0o600, 0o600],
  );
  t.is(readFileSync(path, 'utf8'), '{"path":"/login"}\n');
});

test('the values of a query are not logged', async (t) => {
  const { port, serve, lines } = await startPort(t);
  serve(await httpInstance(t, (_, response) => response.end()));
  await exchangeBytes(port, `GET /login?code=hunter2 HTTP/1.1\r\nHost: ${web}\r\nConnection: close\r\n\r\n`);
  const { path } = await eventually('the request is logged', () => lines[0]);
  t.regex(String(path), /^\/login\?code=/);
  t.notRegex(String(path), /hunter2/);
});

test('a query is masked in HTTP/2 and gRPC too, and in a request that is refused', async (t) => {
  const { lines, port, url } = await startPort(t);
  const session = connect(url).on('error', () => {});
  t.teardown(() => session.destroy());
  for (const authority of [web, 'other.invalid']) {
    for (const type of ['application/grpc', 'text/plain']) {
      const head = { ':method': 'POST', ':authority': authority, ':path': '/a/b?code=hunter2', 'content-type': type };
      session
        .request(head)
        .on('error', () => {})
        .resume()
        .end();
    }
  }
  await exchangeBytes(port, `GET ftp://${web}/a/b?code=hunter2 HTTP/1.1\r\nHost: ${web}\r\nConnection: close\r\n\r\n`);
  await eventually('all are logged', () => lines.length === 5);
  for (const { path } of lines) t.true(String(path).endsWith('/a/b?code=***'));
  t.notRegex(JSON.stringify(lines), /hunter2/);
});
