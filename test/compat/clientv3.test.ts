// Go's clientv3 (Debian's, compiled here from its source) as programs use it, while the server that
// it is connected to is killed with kill -9; and details of Go's gRPC. Both with and without TLS.

import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { expectedCalls, expectedLines, runClientProgram } from '../harness/client-program.ts';
import { clientTargets, programUser, secureTarget, targetWithUser } from '../harness/client-target.ts';
import { Etcd } from '../harness/etcd.ts';
import { freePorts } from '../harness/free-ports.ts';
import { buildTimeoutMs, goBuild, goIsInstalled } from '../harness/go-program.ts';
import { execute, memoryDirectory, serverArgs, startRollcall, temporaryDirectory } from '../harness/rollcall.ts';
import { startSecureMember } from '../harness/secure-member.ts';
import { isInstalled, testUnless } from '../harness/tools.ts';

const source = (name: string): string => join(import.meta.dirname, '..', '..', 'test', 'compat', 'go', `${name}.go`);
const installed = goIsInstalled() && isInstalled('openssl');
const withGo = testUnless(installed ? undefined : 'not installed: golang-go, golang-etcd-server-dev, openssl');

const directory = mkdtempSync(join(tmpdir(), 'rollcall-clientv3-'));
const program = join(directory, 'program');
const calls = join(directory, 'calls');
const auth = join(directory, 'auth');
test.after.always(() => rmSync(directory, { recursive: true, force: true }));

if (installed)
  test.before('the programs are built', async (t) => {
    t.timeout(3 * buildTimeoutMs);
    for (const [name, path] of [
      ['program', program],
      ['calls', calls],
      ['auth', auth],
    ] as const) {
      const { command, args, env } = goBuild(source(name), path);
      const { code, stderr } = await execute(command, args, { env, timeoutMs: buildTimeoutMs });
      t.is(code, 0, stderr);
    }
  });

for (const [title, start] of clientTargets)
  withGo.serial(
    `clientv3 keeps its watch, lease, lock and leadership while the connected server is killed: ${title}`,
    async (t) => {
      t.timeout(150_000);
      const target = await start(t);
      const { lines, stderr } = await runClientProgram(t, [program], target);
      t.deepEqual(lines, expectedLines(target), stderr);
    },
  );

withGo.serial('clientv3 keeps them with TLS and a client certificate', async (t) => {
  t.timeout(150_000);
  const target = await secureTarget(t);
  const { ca, client } = target;
  const env = { TLS_CA: ca, TLS_CERT: client.cert, TLS_KEY: client.key };
  const { lines, stderr } = await runClientProgram(t, [program], target, env);
  t.deepEqual(lines, expectedLines(target), stderr);
});

withGo.serial('clientv3 keeps them as a user with a password: three core nodes', async (t) => {
  t.timeout(150_000);
  const target = await targetWithUser(t);
  const { lines, stderr } = await runClientProgram(t, [program], target, programUser);
  t.deepEqual(lines, expectedLines(target), stderr);
});

/** Tokens that live for two seconds, and cheap passwords. */
function authFlags(t: ExecutionContext): string[] {
  const keyFile = join(temporaryDirectory(t), 'key.pem');
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  writeFileSync(keyFile, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  return [`--auth-token=jwt,sign-method=ES256,priv-key=${keyFile},ttl=2s`, '--bcrypt-cost=4'];
}

const refused = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';

withGo('clientv3 manages users and roles, and outlives its tokens and a crash, as with etcd', async (t) => {
  t.timeout(300_000);
  const flags = authFlags(t);
  const run = async (port: number, interrupt: () => Promise<void>): Promise<readonly string[]> => {
    const target = { endpoints: [`127.0.0.1:${port}`], events: [], interrupt };
    const { lines, stderr } = await runClientProgram(t, [auth], target);
    t.is(lines.at(-1), 'anybody writes: ok', `${lines.join('\n')}\n${stderr}`);
    return lines;
  };
  const runHere = async (isProxied: boolean): Promise<readonly string[]> => {
    const [client, peer, proxy] = (await freePorts(3)) as [number, number, number];
    const args = [...serverArgs(memoryDirectory(t), { client, peer }), ...flags];
    let member = await startRollcall(t, args);
    if (isProxied) {
      await startRollcall(t, ['proxy', `--endpoints=http://127.0.0.1:${client}`, `--listen-addr=127.0.0.1:${proxy}`]);
    }
    return run(isProxied ? proxy : client, async () => {
      await member.end('SIGKILL');
      member = await startRollcall(t, args);
    });
  };
  const direct = await runHere(false);
  t.is(direct.filter((line) => line === `watch: ${refused}`).length, 2);
  t.deepEqual(await runHere(true), direct);
  if (!isInstalled('etcd')) return;
  const etcd = await Etcd.start(t, { flags });
  const lines = await run(etcd.port, async () => {
    await etcd.kill();
    await etcd.restart();
  });
  // etcd does not look at permissions again once a watch is open.
  t.deepEqual(
    direct,
    lines.map((line) => (line === 'watch: PUT app/w4' ? `watch: ${refused}` : line)),
  );
});

// In parallel: most of the time is spent waiting for pings.
for (const secure of [false, true])
  withGo(`Go’s gRPC calls, waits, cancels and stays connected${secure ? ', with TLS' : ''}`, async (t) => {
    t.timeout(150_000);
    const member = await startSecureMember(t);
    const { ca, client } = member;
    const args = secure ? [member.address, ca, client.cert, client.key] : [member.plainAddress];
    const { stdout, stderr } = await execute(calls, args, { timeoutMs: 140_000 });
    t.deepEqual(stdout.split('\n'), expectedCalls, stderr);
  });
