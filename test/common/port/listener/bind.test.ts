import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { bind } from '../../../../common/port/listener/bind.ts';
import { execute, temporaryDirectory } from '../../../harness/rollcall.ts';

function server(t: ExecutionContext): Server {
  const created = createServer((socket) => socket.destroy());
  t.teardown(() => created.close());
  return created;
}

const at = (path: string) => ({ host: '', port: 0, path });

test('a socket file is deleted when its server closes, and the file of a killed server is replaced', async (t) => {
  const path = join(temporaryDirectory(t), 'a.sock');
  const first = server(t);
  t.deepEqual(await bind(first, at(path)), at(path));
  await new Promise((resolve) => first.close(resolve));
  t.false(existsSync(path));
  const killed = `require('net').createServer().listen(${JSON.stringify(path)}, () => process.kill(process.pid, 'SIGKILL'))`;
  await execute(process.execPath, ['-e', killed]);
  t.true(existsSync(path));
  await t.notThrowsAsync(bind(server(t), at(path)));
});

test('the socket of a running server and a file that is no socket are left alone', async (t) => {
  const directory = temporaryDirectory(t);
  const path = join(directory, 'a.sock');
  await bind(server(t), at(path));
  await t.throwsAsync(bind(server(t), at(path)), { code: 'EADDRINUSE' });
  t.true(existsSync(path));
  const file = join(directory, 'precious');
  writeFileSync(file, 'data');
  await t.throwsAsync(bind(server(t), at(file)), { code: 'EADDRINUSE' });
  t.is(readFileSync(file, 'utf8'), 'data');
});

test('port 0 is replaced by the port that the system chose', async (t) => {
  const { host, port } = await bind(server(t), { host: '127.0.0.1', port: 0 });
  t.is(host, '127.0.0.1');
  t.true(port > 0);
});
