// What a machine, a person or a workload had stops working when its access ends, and no restore revives it.

import { generateKeyPairSync } from 'node:crypto';
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import { pemOf } from '../../../access/trust/machine-files.ts';
import { keyOfLink } from '../../../access/trust/shared-key.ts';
import { fetchText } from '../../../common/http/send-request.ts';
import { pemTls } from '../../../common/tls/client-tls.ts';
import { AlarmRequest, AlarmRequestAlarmAction, AlarmType } from '../../../common/wire/api/generated/messages.ts';
import { aclRecords } from '../../../registry/records/access/acl-records.ts';
import { departureRecord, hostRecords } from '../../../registry/records/access/join-records.ts';
import { signInRecords } from '../../../registry/records/access/sign-in-records.ts';
import { joinPrefix } from '../../../registry/records/declaration.ts';
import { entryVersionRecords } from '../../../registry/records/kv/history-records.ts';
import type { LinkAccess } from '../../../registry/records/routing/datacenter-record.ts';
import * as issuer from '../../access/login/issuer.ts';
import { runToEnd } from '../../cli/verb-run.ts';
import { eventually } from '../../harness/eventually.ts';
import { call, coreNode, foundCluster, hostNode, type Machine } from '../../harness/joined-cluster.ts';
import { memoryDirectory } from '../../harness/rollcall.ts';

function post(core: Machine, path: string, body: object, { pems = {}, headers = {} } = {}) {
  const tls = pemTls({ ca: core.file('tls/ca.pem'), ...pems });
  const url = new URL(`https://${core.endpoint}${path}`);
  return fetchText({
    url,
    tls,
    headers,
    method: 'POST',
    body: JSON.stringify(body),
    timeoutMs: 20_000,
    bytesMax: 65_536,
  });
}

async function backUp(t: ExecutionContext, core: Machine): Promise<string> {
  const file = `${memoryDirectory(t)}/backup.db`;
  await core.run('snapshot', 'save', file);
  return file;
}

async function loseData(core: Machine): Promise<void> {
  await core.process.end('SIGKILL');
  rmSync(`${core.directory}/member`, { recursive: true });
}

async function linked(t: ExecutionContext) {
  t.timeout(240_000);
  const [[home], [far]] = await Promise.all([foundCluster(t, 1), foundCluster(t, 1)]);
  await home.run('datacenter', 'add', 'dc2', await far.token('--reader'));
  const link = async (): Promise<LinkAccess> =>
    JSON.parse(await home.run('get', '--print-value-only', '/rollcall/routing/datacenters/dc2')).link;
  const works = ({ certificate: cert, secret }: LinkAccess): Promise<boolean> =>
    post(far, '/v3/kv/range', { key: btoa('/rollcall/a') }, { pems: { cert, key: pemOf(keyOfLink(secret)) } }).then(
      ({ status }) => status === 200,
      () => false,
    );
  const old: LinkAccess[] = [];
  const replacesKey = async (what: string, end: () => Promise<unknown>): Promise<void> => {
    const before = await link();
    t.true(await works(before), what);
    old.push(before);
    await end();
    await eventually(`another key after ${what}`, async () => !(await works(before)) && works(await link()));
    for (const each of old) t.false(await works(each), what);
  };
  return { home, far, link, replacesKey };
}

test.serial('ephemeral hosts that leave share one new key, and no lookup fails meanwhile', async (t) => {
  const { home, far, link, replacesKey } = await linked(t);
  const token = await home.token('--ephemeral');
  const [reader, first, second] = await Promise.all(
    ['a', 'b', 'c'].map(async (name) => (await hostNode(t, name)).start(token)),
  );
  await far.run('put', '/rollcall/services/mail/one', '10.2.0.1:80');
  const look = (name: string) =>
    fetch(`http://${reader!.endpoint}/v1/catalog/service/${name}?dc=dc2`).then((response) => response.text());
  await eventually('dc2 is read', async () => (await look('mail')).includes('10.2.0.1'));
  let isOver = false;
  const leaving = replacesKey('a departure', () => first!.process.end('SIGINT')).finally(() => (isOver = true));
  const answers = new Set<string>();
  while (!isOver) answers.add(await look('mail'));
  await leaving;
  t.deepEqual(
    [...answers].filter((text) => !text.includes('10.2.0.1')),
    [],
  );
  const [last] = JSON.parse(await far.run('get', '--prefix', hostRecords.prefix, '-w', 'json')).kvs;
  t.regex(
    await far.run('get', '--prefix', hostRecords.prefix, `--rev=${last.mod_revision - 1}`),
    /formerDelegate/,
    'both keys were valid in between',
  );

  const shared = await link();
  await second!.process.end('SIGINT');
  await eventually('the departure is noted', async () => (await home.run('get', departureRecord.key())) !== '');
  t.deepEqual(await link(), shared);
  await replacesKey('node forget', () => runToEnd([...home.flags(), 'node', 'forget', 'c', '--force']));
  await replacesKey('a revocation', () => home.run('join-token', 'revoke', token.slice('--join='.length)));
});

test.serial('a removed core node, a new CA and a restore each replace the key of a link', async (t) => {
  const { home, replacesKey } = await linked(t);
  const file = await backUp(t, home);
  await (await coreNode(t, 'core-2')).start(await home.token('--core'));
  const id = /^(\w+), started, core-2/m.exec(await home.run('member', 'list'))![1]!;
  await replacesKey('a removal', () =>
    eventually('it is removed', () => home.run('member', 'remove', id).then(Boolean, () => false)),
  );
  await replacesKey('a rotation', () => home.run('cert', 'rotate'));
  for (const what of ['a restore', 'the same restore']) {
    await replacesKey(what, () => loseData(home).then(() => home.start('--init', `--from-backup=${file}`)));
  }
});

for (const tokens of ['simple', 'jwt']) {
  test.serial(`no restore revives a sign-in, the login of a workload, or a ${tokens} token of a user`, async (t) => {
    t.timeout(240_000);
    const directory = memoryDirectory(t);
    writeFileSync(`${directory}/key`, pemOf(generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey));
    const flags = tokens === 'jwt' ? [`--auth-token=jwt,sign-method=ES256,priv-key=${directory}/key,ttl=1h`] : [];
    const [core] = await foundCluster(t, 1, ...flags);
    const host = await (await hostNode(t, 'a')).start(await core.token('--acl', '--kv'));
    const management = (await core.run('acl', 'bootstrap')).trim();
    await core.run('acl', 'enable', '--force');
    const api = (method: string, path: string, body?: object, token = management) =>
      fetch(`http://${host.endpoint}/v1/${path}`, {
        method,
        body: JSON.stringify(body),
        headers: { 'x-consul-token': token },
      });
    await eventually('ACLs are on', async () => (await api('GET', 'acl/token/self')).ok);
    const key = issuer.rsaKey();
    await api('PUT', 'acl/auth-method', {
      Name: 'ci',
      Type: 'jwt',
      Config: { JWTValidationPubKeys: issuer.pemOf(key) },
    });
    await api('PUT', 'acl/binding-rule', { AuthMethod: 'ci', BindType: 'service', BindName: 'web' });
    const BearerToken = await issuer.sign(key, { iat: Math.floor(Date.now() / 1000) });
    const { SecretID } = await (await api('POST', 'acl/login', { AuthMethod: 'ci', BearerToken }, '')).json();
    await core.run('earlier-values', 'keep', '');
    for (const value of [1, 2]) await api('PUT', 'kv/k', [value]);
    await core.run('user', 'add', 'ann:secret');
    await core.run('user', 'grant-role', 'ann', 'root');
    await core.run('dashboard', 'link', '--for=guest');
    const { token } = JSON.parse((await post(core, '/v3/auth/authenticate', { name: 'ann', password: 'secret' })).text);
    const valid = async (): Promise<boolean[]> => {
      await eventually('the host has the method', async () => (await api('GET', 'acl/auth-method/ci')).ok);
      return [
        (await core.run('get', '--prefix', signInRecords.prefix)) !== '',
        (await api('GET', 'acl/token/self', undefined, SecretID)).ok,
        (await post(core, '/v3/kv/range', { key: 'YQ==' }, { headers: { authorization: token } })).status === 200,
        (await post(core, '/v3/auth/user/list', {}, { headers: { authorization: token } })).status === 200,
        (await post(core, '/v3/kv/put', { key: 'YQ==' }, { headers: { authorization: token } })).status === 200,
      ];
    };
    const none = [false, false, false, false, false];
    t.false((await valid()).includes(false));
    const file = await backUp(t, core);
    await core.run('dashboard', 'revoke', 'guest');
    await core.run('user', 'delete', 'ann');
    await api('DELETE', 'acl/auth-method/ci');

    for (const prefix of ['', aclRecords.prefix])
      await core.run('snapshot', 'restore', file, '--online', `--prefix=${prefix}`);
    await t.throwsAsync(core.run('snapshot', 'restore', file, '--online', `--prefix=${joinPrefix}`), {
      message: /nothing below .* can be restored/,
    });
    await t.throwsAsync(core.run('snapshot', 'restore', file, '--online', `--prefix=${signInRecords.prefix}`), {
      message: /never restored/,
    });
    t.deepEqual(await valid(), none);
    await loseData(core);
    const peer = core.args.find((arg) => arg.startsWith('--initial-advertise-peer-urls'))!;
    await core.run(
      'snapshot',
      'restore',
      file,
      `--data-dir=${directory}/data`,
      '--name=core-1',
      peer,
      `--initial-cluster=core-1=${peer.split('=')[1]}`,
    );
    renameSync(`${directory}/data/member`, `${core.directory}/member`);
    await core.start('--init', ...flags);
    t.deepEqual(await valid(), none);
    t.is(await core.run('get', '--prefix', '--print-value-only', entryVersionRecords.prefix), '[1]\n');
  });
}

test.serial('cert rotate names the hand-made certificates that were used, also before a restart', async (t) => {
  t.timeout(240_000);
  const [core] = await foundCluster(t, 1);
  for (const name of ['billing', 'unused'])
    await runToEnd(['cert', 'create', `--dir=${core.directory}/tls`, `--client=${name}`]);
  await post(
    core,
    '/v3/kv/range',
    {},
    { pems: { cert: core.file('tls/billing/cert.pem'), key: core.file('tls/billing/key.pem') } },
  );
  await eventually('it is noted', async () => /in use: 1\./.test(await core.run('cert', 'rotate', '--dry-run')));
  await core.process.end('SIGTERM');
  await core.start('--init');
  const { stderr } = await runToEnd([...core.flags(), 'cert', 'rotate']);
  t.regex(stderr, /^Warning: .*\n {2}"billing", serial \w+, used from 127.0.0.1 on [\d-]+\n$/);
  t.regex(await core.run('cert', 'rotate', '--dry-run'), /in use: 0\./);
});

test.serial('tokens can be revoked while an alarm stops every put', async (t) => {
  t.timeout(180_000);
  const [core] = await foundCluster(t, 1);
  const [root, leaked] = [(await core.run('acl', 'bootstrap')).trim(), await core.token('--services=leak')];
  const host = await (await hostNode(t, 'host-4')).start(await core.token('--acl'));
  await core.run('acl', 'enable');
  const ask = (secret, method, path, body?) =>
    fetch(`http://${host.endpoint}/v1/acl/${path}`, { method, body, headers: { 'X-Consul-Token': secret } });
  const { AccessorID, SecretID } = await eventually('a token', async () => {
    const response = await ask(root, 'PUT', 'token', '{}');
    return response.ok && response.json();
  });
  t.is((await ask(SecretID, 'GET', 'token/self')).status, 200);
  const alarm = AlarmRequest.create({
    action: AlarmRequestAlarmAction.ACTIVATE,
    memberId: 1n,
    alarm: AlarmType.NOSPACE,
  });
  await core.client([core.endpoint], 'root-').alarm(alarm, call());

  t.not((await ask(root, 'PUT', 'token', '{}')).status, 200);
  t.is((await ask(root, 'DELETE', `token/${AccessorID}`)).status, 200);
  t.is((await ask(SecretID, 'GET', 'token/self')).status, 403);
  const id = /^(\w+) .*leak/m.exec(await core.run('join-token', 'list'))[1];
  await core.run('join-token', 'revoke', id);
  t.false((await core.run('join-token', 'list')).includes(id));
  t.regex(await (await hostNode(t, 'host-5')).refusal(leaked), /token/);
});
