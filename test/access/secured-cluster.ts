// A core node with users, JSON Web Tokens and certificates for members, and a proxy in front of it.
// The tokens are those that a server meets: valid, expired, forged.

import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { decodeJwt, type JWTPayload, SignJWT } from 'jose';
import { networkClient } from '../../common/client/network-client.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { type CertificateAuthority, certificates } from '../harness/certificates.ts';
import { freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall, temporaryDirectory } from '../harness/rollcall.ts';
import { election, key } from './harmless-requests.ts';

/** Least rights first, so that a call that changes something is refused before it succeeds. */
export const callers = ['no token', 'forged', 'expired', 'no permission', 'permission', 'root'] as const;
export type Caller = (typeof callers)[number];
export type CallerTokens = Readonly<Record<Caller, string | undefined>>;

export interface SecuredCluster {
  readonly server: string;
  readonly proxy: string;
  /** The port for other members. */
  readonly peer: number;
  readonly members: CertificateAuthority;
  readonly keys: { readonly privateKey: KeyObject; readonly publicKey: KeyObject };
  /** Makes the keys and leases that the requests are about, and new tokens. */
  prepare(): Promise<CallerTokens>;
  /** `authDisable` has worked. */
  secureAgain(): Promise<void>;
}

const bytes = (text: string): Buffer => Buffer.from(text);

/** Needs openssl. */
export async function startSecuredCluster(t: ExecutionContext): Promise<SecuredCluster> {
  const [client, peer, proxy] = (await freePorts(3)) as [number, number, number];
  const members = await certificates(t);
  const member = await members.issue('member');
  const keys = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const keyFile = join(temporaryDirectory(t), 'token-key.pem');
  writeFileSync(keyFile, keys.privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const peerUrl = `https://127.0.0.1:${peer}`;
  await startRollcall(t, [
    ...serverArgs(memoryDirectory(t), { client, peer }),
    ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
    `--initial-cluster=default=${peerUrl}`,
    ...['--peer-cert-file', member.cert, '--peer-key-file', member.key],
    ...['--peer-client-cert-auth', '--peer-trusted-ca-file', members.cert],
    ...[`--auth-token=jwt,sign-method=ES256,priv-key=${keyFile},ttl=10m`, '--bcrypt-cost=4'],
  ]);
  const server = `127.0.0.1:${client}`;
  await startRollcall(t, ['proxy', `--endpoints=http://${server}`, `--listen-addr=127.0.0.1:${proxy}`]);
  const service = networkClient({
    endpoints: `http://${server}`,
    clock: realClock,
    random: systemRandom,
    log: silentLogger,
  });
  t.teardown(() => service.close());
  await addUsers(service);
  return {
    ...{ server, proxy: `127.0.0.1:${proxy}`, peer, members, keys },
    prepare: () => prepare(service, keys.privateKey),
    secureAgain: () => secureAgain(service),
  };
}

async function addUsers(client: Service): Promise<void> {
  const call = outgoingCall();
  for (const name of ['root', 'alice', 'bob']) {
    await client.userAdd(m.AuthUserAddRequest.create({ name, password: name }), call);
  }
  for (const name of ['root', 'app']) await client.roleAdd(m.AuthRoleAddRequest.create({ name }), call);
  const perm = m.Permission.create({ permType: 2, key: bytes('app/'), rangeEnd: bytes('app0') });
  await client.roleGrantPermission(m.AuthRoleGrantPermissionRequest.create({ name: 'app', perm }), call);
  await client.userGrantRole(m.AuthUserGrantRoleRequest.create({ user: 'root', role: 'root' }), call);
  await client.userGrantRole(m.AuthUserGrantRoleRequest.create({ user: 'alice', role: 'app' }), call);
  await client.authEnable(m.AuthEnableRequest.create(), call);
}

/** Authentication needs the consent of every member, and one that was added does not exist. */
async function secureAgain(client: Service): Promise<void> {
  const call = outgoingCall();
  const { members } = await client.memberList(m.MemberListRequest.create(), call);
  for (const { id, name } of members) {
    if (name === '') await client.memberRemove(m.MemberRemoveRequest.create({ id }), call);
  }
  await client.authEnable(m.AuthEnableRequest.create(), call);
}

async function prepare(client: Service, signingKey: KeyObject): Promise<CallerTokens> {
  const tokenOf = async (name: string): Promise<string> =>
    (await client.authenticate(m.AuthenticateRequest.create({ name, password: name }), outgoingCall())).token;
  const root = await tokenOf('root');
  const asRoot = outgoingCall({ metadata: new Map([['token', root]]) });
  // Leases 7 and 9 stay; lease 8 is revoked by the first client that may.
  for (const [id, leased] of [
    [7n, key],
    [8n, bytes('app/leased')],
    [9n, bytes('app/kept')],
  ] as const) {
    const { leases } = await client.leaseLeases(m.LeaseLeasesRequest.create(), asRoot);
    if (!leases.some((lease) => lease.id === id)) {
      await client.leaseGrant(m.LeaseGrantRequest.create({ id, ttl: 1000 }), asRoot);
    }
    await client.put(m.PutRequest.create({ key: leased, lease: id }), asRoot);
  }
  await client.campaign(m.CampaignRequest.create({ name: election, lease: 9n }), asRoot);
  const claims = decodeJwt(root);
  const foreignKey = generateKeyPairSync('ec', { namedCurve: 'prime256v1' }).privateKey;
  return {
    'no token': undefined,
    forged: await signed(claims, foreignKey),
    expired: await signed({ ...claims, exp: Math.floor(Date.now() / 1000) - 1 }, signingKey),
    'no permission': await tokenOf('bob'),
    permission: await tokenOf('alice'),
    root,
  };
}

function signed(claims: JWTPayload, signingKey: KeyObject): Promise<string> {
  return new SignJWT(claims).setProtectedHeader({ alg: 'ES256', typ: 'JWT' }).sign(signingKey);
}
