// The members that serve a fleet: plain, with TLS and one user, or founded with `--init` as the
// manual recommends. etcd cannot be joined, so it gets TLS and one user in that case too.

import { join } from 'node:path';
import { CertificateAuthority } from '../../harness/certificates.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { execute, rollcallBin, temporaryDirectory } from '../../harness/rollcall.ts';
import type { Cleanup } from '../cleanup.ts';
import { Member } from '../member.ts';
import type { Product } from '../products.ts';
import type { Run } from '../suite.ts';
import { Target } from '../targets.ts';
import { type Access, enableUsers } from './access.ts';

const commandMsMax = 1_800_000;

export interface Core {
  readonly members: readonly Member[];
  readonly access: Access;
}

export function securityOf({ fleet, product }: Run): 'none' | 'users' | 'joined' {
  if (fleet.isJoined && product.name === 'rollcall') return 'joined';
  return fleet.isJoined || fleet.isSecure ? 'users' : 'none';
}

export async function startCore(run: Run): Promise<Core> {
  const { cleanup, product } = run;
  if (securityOf(run) === 'joined') return foundCore({ product, size: 3 }, cleanup);
  const hasUsers = securityOf(run) === 'users';
  const authority = hasUsers ? await CertificateAuthority.create(temporaryDirectory(cleanup), 'ca') : undefined;
  const target = await Target.start(product, 3, cleanup, { certificate: await authority?.issue('server') });
  if (hasUsers) await enableUsers((await target.leader()).endpoint);
  const endpoints = target.members.map((member) => (hasUsers ? member.secureEndpoint : member.endpoint));
  return { members: target.members, access: { endpoints, cacert: authority?.cert, hasUsers } };
}

/** `advertised` is the client URL in the member list and in the token. */
export async function foundCore(
  { advertised, product, size }: { readonly product: Product; readonly size: number; readonly advertised?: string },
  cleanup: Cleanup,
): Promise<Core> {
  const directory = temporaryDirectory(cleanup);
  const members: Member[] = [];
  const files = join(directory, 'bench0', 'tls');
  const access = (token = ''): Access => ({
    endpoints: members.map(({ secureEndpoint }) => secureEndpoint),
    cacert: join(files, 'ca.pem'),
    hasUsers: false,
    joined: { token, files, root: { cert: join(files, 'root-cert.pem'), key: join(files, 'root-key.pem') } },
  });
  const newToken = async (...flags: string[]) => (await runAsRoot(access(), 'join-token', 'create', ...flags)).trim();
  while (members.length < size) {
    const name = `bench${members.length}`;
    const [client, peer, metrics] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const [endpoint, secureEndpoint] = [`http://${metrics}`, `https://${client}`];
    const args = [
      members.length === 0 ? '--init' : `--join=${await newToken('--core')}`,
      `--name=${name}`,
      `--data-dir=${join(directory, name)}`,
      `--listen-client-urls=${secureEndpoint}`,
      `--advertise-client-urls=${advertised ?? secureEndpoint}`,
      `--listen-peer-urls=https://${peer}`,
      `--initial-advertise-peer-urls=https://${peer}`,
      `--listen-metrics-urls=${endpoint}`,
    ];
    const member = new Member({ name, product, args, endpoint, secureEndpoint, awaitsReadyLine: true });
    cleanup.teardown(() => member.close());
    await member.start();
    members.push(member);
  }
  return { members, access: access(await newToken()) };
}

/** Runs a client command on a founded cluster. Resolves with its output, and rejects if it fails. */
export async function runAsRoot({ cacert, endpoints, joined }: Access, ...command: string[]): Promise<string> {
  const flags = Object.entries({ endpoints, cacert, ...joined!.root }).map(([name, value]) => `--${name}=${value}`);
  const args = [rollcallBin, ...flags, ...command];
  const { code, stderr, stdout } = await execute(process.execPath, args, { timeoutMs: commandMsMax });
  if (code !== 0) throw new Error(`${command.join(' ')}: ${stderr}`);
  return stdout;
}

export async function leaderOf({ members }: Core): Promise<Member> {
  for (const member of members) {
    if (/^etcd_server_is_leader 1$/m.test(await (await fetch(`${member.endpoint}/metrics`)).text())) return member;
  }
  throw new Error('there is no leader');
}
