import test from 'ava';
import { hostReleases } from '../../cli/releases.ts';
import { productVersion } from '../../common/version.ts';
import { rollcallEndpoint } from '../harness/endpoints.ts';
import { Etcd } from '../harness/etcd.ts';
import { eventually } from '../harness/eventually.ts';
import { startRollcall } from '../harness/rollcall.ts';
import { withEtcd } from '../harness/tools.ts';
import { runToEnd } from './verb-run.ts';

async function releases(endpoint) {
  return JSON.parse((await runToEnd([`--endpoints=${endpoint}`, 'version', '--cluster', '-w', 'json'])).stdout);
}

test('version --cluster lists the release of members and hosts', async (t) => {
  const endpoint = await rollcallEndpoint(t);
  await startRollcall(t, ['agent', `--endpoints=${endpoint}`, '--http-addr=0', '--node=a', '--advertise=127.0.0.1']);
  await eventually('the host', async () => (await releases(endpoint)).length === 2);
  t.deepEqual(await releases(endpoint), [
    { kind: 'member', name: 'default', release: productVersion },
    { kind: 'host', name: 'a', release: productVersion },
  ]);
});

withEtcd('a member of etcd is not taken for a release of Rollcall', async (t) => {
  const [member] = await releases((await Etcd.start(t)).endpoint);
  t.regex(member.release, /^etcd 3\./);
});

test('a host has the release of its newest agent, and earlier releases do not name theirs', (t) => {
  const lease = (node, since, more = {}) => ({ node, holder: 'agent', ttlSeconds: 15, since, ...more });
  const leases = [lease('b', 1), lease('a', 2, { release: '0.3.0' }), lease('a', 1), lease('c', 1, { holder: 'run' })];
  t.deepEqual(
    hostReleases(leases).map(({ name, release }) => `${name} ${release}`),
    ['a 0.3.0', 'b unknown'],
  );
});
