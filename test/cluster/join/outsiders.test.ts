// Clients with a password and other datacenters get in without a certificate that nobody renews.

import { connect } from 'node:http2';
import test from 'ava';
import { remoteAccess } from '../../../access/trust/remote-access.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { fetchText } from '../../../common/http/send-request.ts';
import { silentLogger } from '../../../common/log.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import { pemTls } from '../../../common/tls/client-tls.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { AuthenticateResponse, PutRequest, RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import { datacenterRecords } from '../../../registry/records/routing/datacenter-record.ts';
import { LoginLanes } from '../../../server/auth/login-lanes.ts';
import { GuestAccess } from '../../../server/join/guest-access.ts';
import { runToEnd } from '../../cli/verb-run.ts';
import { eventually } from '../../harness/eventually.ts';
import { call, foundCluster, hostNode, type Machine } from '../../harness/joined-cluster.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

function guestOf(core: Machine) {
  const tls = pemTls({ ca: core.file('tls/ca.pem') });
  const request = (path: string, body?: object, token?: string) =>
    fetchText({
      url: new URL(`https://${core.endpoint}${path}`),
      method: body === undefined ? 'GET' : 'POST',
      headers: token === undefined ? {} : { authorization: token },
      body: JSON.stringify(body),
      tls,
      timeoutMs: 60_000,
      bytesMax: 1 << 22,
    });
  const flags = [
    `--endpoints=${core.endpoint}`,
    `--cacert=${core.directory}/tls/ca.pem`,
    '--command-timeout=30s',
    '--dial-timeout=20s',
  ];
  return { request, run: (...argv: string[]) => runToEnd([...flags, ...argv]) };
}

async function addReader(core: Machine): Promise<void> {
  await core.run('user', 'add', 'anna:secret');
  await core.run('user', 'grant-role', 'anna', 'rollcall-reader');
}

test.serial('before its login, a client without a certificate gets only the page and the entrance', async (t) => {
  t.timeout(180_000);
  const [core] = await foundCluster(t, 1);
  await addReader(core);
  const { request, run } = guestOf(core);
  for (const path of ['/ui/', '/health', '/rollcall/join/authorities']) t.is((await request(path)).status, 200, path);
  for (const token of [undefined, 'guessed.1']) {
    for (const path of ['/metrics', '/version', '/ui/data/events'])
      t.is((await request(path, undefined, token)).status, 401, path);
    for (const path of ['kv/range', 'maintenance/status', 'cluster/member/list', 'auth/status']) {
      t.is((await request(`/v3/${path}`, {}, token)).status, 401, path);
    }
  }
  t.is((await request('/v2/members')).status, 404);
  t.regex((await request('/v3/watch', { create_request: { key: 'YQ==' } })).text, /certificate is required, or a user/);
  t.regex((await run('endpoint', 'status')).stderr, /certificate is required, or a user/);

  const { token } = JSON.parse((await request('/v3/auth/authenticate', { name: 'anna', password: 'secret' })).text);
  for (const path of ['/metrics', '/ui/data/events']) t.is((await request(path, undefined, token)).status, 200, path);
  t.is((await run('--user=anna:secret', 'service', 'list')).exitCode, 0);
  t.regex((await run('--user=anna:secret', 'put', 'a', 'b')).stderr, /permission denied/);

  await core.run('auth', 'disable');
  t.is((await request('/v3/kv/range', { key: 'YQ==' }, token)).status, 401);
  await core.run('auth', 'enable');
  t.regex(await core.run('auth', 'passwords', 'off'), /^off/);
  await eventually('it is strict', async () => (await request('/ui/')).status === 401);
  const early = connect(`https://${core.endpoint}`, { ca: core.file('tls/ca.pem') }).on('error', () => {});
  t.like((await nextEvent(early.request({ ':path': '/ui/' }).resume(), 'response'))[0], { ':status': 401 });
  const closed = nextEvent(early, 'close');
  t.regex(await core.run('auth', 'passwords', 'on'), /^on/);
  await closed;
  await eventually('it is open', async () => (await request('/ui/')).status === 200);
  await core.process.end('SIGTERM');
  await core.start('--client-cert-auth');
  t.is((await request('/v3/auth/authenticate', { name: 'anna', password: 'secret' })).status, 401);
});

test('a guesser gets one answer a second, and holds up nobody at another address', async (t) => {
  const clock = new SimulatedClock();
  const authenticate = async ({ password }) =>
    password === 'right' ? AuthenticateResponse.create() : Promise.reject(apiError('authFailed'));
  const { service } = new GuestAccess(
    {
      hasUsers: true,
      onUsersChange() {},
      requireUser: () => t.fail('a login needs no user'),
      service: { ...new ModelEtcd(clock).service, authenticate },
    },
    new LoginLanes({ clock, log: silentLogger }),
    () => true,
  );
  const answers: string[] = [];
  const login = (peer: string, password: string) =>
    service.authenticate({ name: 'anna', password }, outgoingCall({ peer })).then(
      () => answers.push(peer),
      (error) => answers.push(error.message),
    );
  for (let port = 0; port < 40; port++) void login(`10.0.0.9:${port}`, `guess ${port}`);
  void login('10.0.0.7:1', 'right');
  await clock.runFor(3_500);
  const count = (pattern: RegExp) => answers.filter((answer) => pattern.test(answer)).length;
  t.deepEqual([/too many requests/, /10.0.0.7/, /authentication failed/].map(count), [0, 1, 3]);
});

test.serial('a link only reads, survives rotations, and ends with its token', async (t) => {
  t.timeout(240_000);
  const [[home], [far]] = await Promise.all([foundCluster(t, 1), foundCluster(t, 1)]);
  const host = await (await hostNode(t, 'host-4')).start(await home.token());
  const offer = async (service: string): Promise<void> => {
    await far.run('put', `/rollcall/services/${service}/one`, '10.2.0.1:80');
    const url = `http://${host.endpoint}/v1/catalog/service/${service}?dc=dc2`;
    await eventually(`${service} of dc2`, async () => /10\.2\.0\.1/.test(await (await fetch(url)).text()));
  };
  const record = async () =>
    datacenterRecords.read(await home.run('get', '--print-value-only', '/rollcall/routing/datacenters/dc2'), 'dc2')
      .value;
  const clientOf = (stored) => {
    const client = remoteAccess(stored, { directory: '', readFile: (path) => t.fail(`${path} is read`) }).open({
      clock: realClock,
      random: systemRandom,
      log: silentLogger,
      connectTimeoutMs: 10_000,
    });
    t.teardown(() => client.close());
    return (key: string) => client.range(RangeRequest.create({ key: Buffer.from(key) }), call()).then(() => client);
  };
  const token = await far.token('--reader');
  await t.throwsAsync(home.run('datacenter', 'add', 'dc2', await far.token()), {
    message: /needs a token of .* --reader/,
  });
  await t.throwsAsync(far.run('datacenter', 'add', 'dc2', token), { message: /the token is of this cluster/ });
  t.regex(await (await hostNode(t, 'host-5')).refusal(token), /only for "rollcall datacenter add"/);
  t.regex(await home.run('datacenter', 'add', 'dc2', token), /^added dc2 at https:/);
  await offer('mail');
  const first = await record();
  const client = await clientOf(first)('/rollcall/a');
  await t.throwsAsync(client.put(PutRequest.create({ key: Buffer.from('/rollcall/nodes/a') }), call()), {
    message: /permission denied/,
  });
  for (const key of ['/rollcall-kv/data/a', '/rollcall-join/authority', 'a'])
    await t.throwsAsync(clientOf(first)(key), { message: /permission denied/ });
  t.false((await home.run('datacenter', 'list', '-w', 'json')).includes(first.link.secret));
  t.false((await home.run('get', '--prefix', '/')).includes(token.split('.')[4]!));

  for (const said of await Promise.all([far.run('cert', 'rotate'), home.run('cert', 'rotate')]))
    t.regex(said, /2 of 2 machines/);
  await far.process.end('SIGTERM');
  await far.start();
  await offer('news');

  const rotated = await record();
  await (await (await hostNode(t, 'host-6')).start(await home.token())).process.end('SIGKILL');
  await home.run('node', 'forget', 'host-6', '--force');
  await eventually('another key', async () => (await record()).link.secret !== rotated.link.secret);
  await t.throwsAsync(clientOf(rotated)('/rollcall/a'));
  await offer('shop');

  await far.run('join-token', 'revoke', token.slice('--join='.length));
  await t.throwsAsync(clientOf(await record())('/rollcall/a'));
  await eventually('its user is gone', async () => !/link/.test(await far.run('user', 'list')));
  await home.logs(/the token of this link was revoked/);
});
