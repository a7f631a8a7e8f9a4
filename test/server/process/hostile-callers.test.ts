// Callers who want more than their credentials allow, on a core node with authentication: guessed
// passwords, and headers that are made to be read in two ways.

import { request } from 'node:http';
import { connect } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { postJson } from '../../harness/endpoints.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory, type Running, serverArgs, startRollcall } from '../../harness/rollcall.ts';

const host = '127.0.0.1';

interface Secured {
  readonly port: number;
  readonly address: string;
  readonly running: Running;
  readonly token: (name: string) => Promise<string>;
}

/** `root` may do everything, `bob` nothing. */
async function startSecured(t: ExecutionContext): Promise<Secured> {
  const [client, peer] = (await freePorts(2)) as [number, number];
  const running = await startRollcall(t, [...serverArgs(memoryDirectory(t), { client, peer }), '--bcrypt-cost=8']);
  const address = `${host}:${client}`;
  for (const [path, body] of [
    ['user/add', { name: 'root', password: 'secret' }],
    ['user/add', { name: 'bob', password: 'secret' }],
    ['user/grant', { user: 'root', role: 'root' }],
    ['enable', {}],
  ] as const) {
    t.is((await postJson(address, `auth/${path}`, body)).status, 200, path);
  }
  const token = async (name: string): Promise<string> => {
    const { status, body } = await postJson(address, 'auth/authenticate', { name, password: 'secret' });
    if (status !== 200) throw new Error(body);
    return JSON.parse(body).token;
  };
  return { port: client, address, running, token };
}

/** Resolves with the status; the call comes from another address of this host. */
function guess(port: number, password: string): Promise<number> {
  return new Promise((resolve, reject) => {
    const options = { host, port, localAddress: '127.0.0.2', path: '/v3/auth/authenticate', method: 'POST' };
    const sent = request({ ...options, agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode!);
    });
    sent.on('error', reject);
    sent.end(JSON.stringify({ name: 'root', password }));
  });
}

test('a host that guesses passwords neither delays the logins of others nor their calls', async (t) => {
  const { port, address, token } = await startSecured(t);
  const answers: number[] = [];
  const guesses = Array.from({ length: 400 }, (_, i) =>
    guess(port, `guess ${i}`).then(
      (status) => void answers.push(status),
      // Most still wait when the node stops.
      () => {},
    ),
  );
  await eventually('a guess is answered', () => answers.length > 0);
  // Nobody has logged in as bob before, so his password is compared, too.
  const headers = { authorization: await token('bob') };
  t.is((await postJson(address, 'cluster/member/list', {}, { headers })).status, 200);
  t.true(answers.length < guesses.length, 'the guesses still wait');
  t.deepEqual([...new Set(answers)], [400]);
});

/** The status of the first answer to these octets; 0 if the connection ends without one. */
function statusOf(port: number, head: string): Promise<number> {
  const body = '{"key":"YQ=="}';
  return new Promise((resolve, reject) => {
    const socket = connect(port, host);
    let text = '';
    socket.on('data', (chunk) => {
      text += chunk;
    });
    socket.on('error', reject);
    socket.on('close', () => resolve(Number(/^HTTP\/1\.1 (\d+)/.exec(text)?.[1] ?? 0)));
    const fixed = `Host: localhost\r\nConnection: close\r\nContent-Length: ${body.length}`;
    socket.end(`POST /v3/kv/range HTTP/1.1\r\n${fixed}\r\n${head}\r\n\r\n${body}`, 'latin1');
  });
}

test('headers that can be read in two ways never give a caller more rights', async (t) => {
  const { port, address, running, token } = await startSecured(t);
  const [root, bob] = [await token('root'), await token('bob')];
  const heads: Record<string, readonly [head: string, status: number]> = {
    'the token of root': [`Authorization: ${root}`, 200],
    'as a bearer': [`Authorization: Bearer ${root}`, 200],
    'the token of bob': [`Authorization: ${bob}`, 403],
    'no token': ['X: y', 400],
    'an empty one': ['Authorization:', 401],
    'bob, and a second header': [`Authorization: ${bob}\r\nAuthorization: ${root}`, 403],
    'bob, and more after a comma': [`Authorization: ${bob},${root}`, 403],
    'a user in a header of a proxy': [`Authorization: ${bob}\r\nX-Forwarded-User: root\r\nX-Remote-User: root`, 403],
    'a bare line feed': [`Authorization: ${bob}\nAuthorization: ${root}`, 400],
    'a bare carriage return': [`Authorization: ${bob}\rAuthorization: ${root}`, 400],
    'a null byte': [`Authorization: ${bob}\0${root}`, 400],
    'a space before the colon': [`Authorization : ${root}`, 400],
    'sixty-four kilobytes': [`Authorization: ${'x'.repeat(65_536)}`, 431],
  };
  const found: Record<string, number> = {};
  for (const [name, [head]] of Object.entries(heads)) found[name] = await statusOf(port, head);
  t.deepEqual(found, Object.fromEntries(Object.entries(heads).map(([name, [, status]]) => [name, status])));
  // A name cannot add a line to the log either.
  const name = 'mallory\n{"level":"error","msg":"forged"}\r\nforged';
  t.is((await postJson(address, 'auth/authenticate', { name, password: 'x' })).status, 400);
  t.notRegex(running.output(), /^(\{"level":"error","msg":"forged"\}|forged)/m);
});
