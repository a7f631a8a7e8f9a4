// A real core node with the records that guarded hosts would write. `db` runs on db-1. On app-1, the user
// 1000 is the caller `billing`, and all of app-2 is the caller `report`. Every address is on loopback.

import type { DeniedCaller, GuardReport } from '../../../registry/records/intentions/guard-records.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { foundCluster } from '../../harness/joined-cluster.ts';
import type { Scope } from '../../harness/rollcall.ts';
import { runToEnd, type VerbOptions } from '../verb-run.ts';

/** A host that reports this revision has confirmed every change in advance. */
const latest = 1_000_000;

export const confirmed = (revision = latest, gaps: string[] = []) => [
  { service: 'db', revision, callersRevision: latest, gaps },
];

export function sighting(kind: DeniedCaller['kind'], who: string, name = ''): DeniedCaller {
  return { service: 'db', kind, who, name, callers: [], wasRefused: false, lastMs: Date.now() };
}

const hosts = {
  'db-1': { addresses: ['127.0.1.1'], callers: [] },
  'app-1': { addresses: ['127.0.2.1'], callers: [{ name: 'billing', isWhole: false, users: [1000] }] },
  'app-2': { addresses: ['127.0.3.1'], callers: [{ name: 'report', isWhole: true }] },
};

export async function guardedSite(t: Scope) {
  const [[core], [port]] = await Promise.all([foundCluster(t, 1), freePorts(1)]);
  const put = (key: string, value: object) => core.run('put', `/rollcall/${key}`, JSON.stringify(value));
  const report = (node: keyof typeof hosts, fields: Partial<GuardReport> = {}) =>
    put(`guard/reports/${node}`, {
      guard: 'running',
      knowsTests: true,
      confirmed: confirmed(),
      ...hosts[node],
      ...fields,
    });
  for (const [node, { addresses, callers }] of Object.entries(hosts)) {
    await put(`nodes/${node}`, { address: addresses[0] });
    await report(node as keyof typeof hosts);
    for (const { isWhole, name } of callers)
      await put(`guard/callers/${name}/${node}`, { addresses, isWhole, filters: confirmed() });
  }
  await put('services/db/one', { node: 'db-1', address: '127.0.1.1', port, isGuarded: true });
  await put(`guard/places/db/db-1~127.0.1.1~${port}`, {});
  return {
    core,
    put,
    report,
    addUnguarded: () => put('services/db/two', { node: 'db-2', address: '127.0.1.2', port }),
    port: port!,
    run: (line: string, options?: VerbOptions) => runToEnd([...core.flags(), ...line.split(' ')], options),
    stored: async () =>
      JSON.parse((await core.run('get', '--print-value-only', '/rollcall/routing/intentions/db')) || 'null'),
  };
}
