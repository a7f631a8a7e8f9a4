// What security costs: the same calls without and with TLS, new TLS connections, and calls of a
// user whose permission is checked. The rows without TLS show what the ratios to etcd are worth.

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import { CertificateAuthority } from '../../harness/certificates.ts';
import { benchKey, measurePuts, measureRanges } from '../checked-load.ts';
import { grpcLoad, runLoad } from '../load.ts';
import type { Member } from '../member.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { Target } from '../targets.ts';

const counts = { alone: 5_000, hundred: 60_000, connections: 1_000 };
const quickCounts: typeof counts = { alone: 500, hundred: 2_000, connections: 50 };
const password = 'bench';

export const secured: Suite = {
  name: 'secured',
  title: 'one member, with TLS and users',
  ceiling: false,
  limitMs: 600_000,
  missing: () => (spawnSync('openssl', ['version']).error === undefined ? undefined : 'not on PATH: openssl'),
  async run(run: Run): Promise<void> {
    const { product, cleanup } = run;
    const n = run.quick ? quickCounts : counts;
    const directory = mkdtempSync(join(tmpdir(), 'rollcall-bench-certificates-'));
    cleanup.teardown(() => rmSync(directory, { recursive: true, force: true }));
    const certificate = await (await CertificateAuthority.create(directory, 'ca')).issue('server');
    const { first } = await Target.start(product, 1, cleanup, { certificate });
    for (const [to, transport] of [
      [first.endpoint, 'plaintext'],
      [first.secureEndpoint, 'TLS'],
    ] as const) {
      for (const [what, measure] of [
        ['put 256 B', measurePuts],
        ['range', measureRanges],
      ] as const) {
        const alone = await measure(first.endpoint, { requests: n.alone, inFlight: 1, to }, cleanup);
        run.record(`${what}, ${transport}, one at a time, median`, units.ms, alone.p50Ms);
        const many = await measure(first.endpoint, { requests: n.hundred, inFlight: 100, to }, cleanup);
        run.record(`${what}, ${transport}, 100 in flight`, units.perSecond, many.perSecond);
      }
    }
    await measureConnections(run, first, n.connections);
    await measurePermissions(run, first, n.hundred);
  },
};

/** Each connection carries one request. */
async function measureConnections({ record, cleanup }: Run, member: Member, connections: number): Promise<void> {
  const range = RangeRequest.create({ key: benchKey });
  const load = { ...grpcLoad(methods.range, range, connections, 1), connections, streams: 1 };
  await runLoad(member.secureEndpoint, load, cleanup);
  const before = member.cpuSeconds();
  await runLoad(member.secureEndpoint, load, cleanup);
  record(
    'new TLS connection: processor time',
    units.microseconds,
    (1e6 * (member.cpuSeconds() - before)) / connections,
  );
}

/** The processor time of a range without users, and as a user who may read this key. */
async function measurePermissions({ record, cleanup }: Run, member: Member, requests: number): Promise<void> {
  const load = grpcLoad(methods.range, RangeRequest.create({ key: benchKey }), requests, 100);
  const measure = async (headers: readonly string[]): Promise<number> => {
    const all = { ...load, headers: [...load.headers, ...headers] };
    await runLoad(member.endpoint, all, cleanup);
    const before = member.cpuSeconds();
    const { dataBytes } = await runLoad(member.endpoint, all, cleanup);
    // An empty answer would be a refusal.
    if (dataBytes < requests * benchKey.length) throw new Error('ranges were refused; the figures would be false');
    return (1e6 * (member.cpuSeconds() - before)) / requests;
  };
  record('range without users: processor time', units.microseconds, await measure([]));
  const ctl = (...args: readonly string[]): string =>
    execFileSync('etcdctl', ['--endpoints', member.endpoint, ...args], {
      env: { ...process.env, ETCDCTL_API: '3' },
      encoding: 'utf8',
    });
  for (const user of ['root', 'reader']) {
    ctl('user', 'add', `${user}:${password}`);
    ctl('role', 'add', user);
    ctl('user', 'grant-role', user, user);
  }
  ctl('role', 'grant-permission', 'reader', '--prefix=true', 'read', 'bench/');
  ctl('auth', 'enable');
  const body = JSON.stringify({ name: 'reader', password });
  const answer = await fetch(`${member.endpoint}/v3/auth/authenticate`, { method: 'POST', body });
  const { token } = (await answer.json()) as { token: string };
  record('range of a user: processor time', units.microseconds, await measure([`token: ${token}`]));
}
