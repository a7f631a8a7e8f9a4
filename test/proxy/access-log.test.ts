import { mkdtempSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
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
