// Finds the hosts whose allowed callers cannot get into an instance yet, because their guards have
// not confirmed its port (network/intentions/DESIGN.md, rule 6). A deploy must not go on without them.

import { firstNames } from '../../common/printable-text.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { isAdmittedAt } from '../../registry/records/intentions/guard-records.ts';
import { intentionRecords } from '../../registry/records/intentions/intention.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { storeOf } from '../cluster-call.ts';
import { ifAllowed } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { readGuardRecordsIfAllowed } from './guard-read.ts';
import { recordedNodes } from './node-read.ts';

const namesMax = 5;

/** Returns the names of hosts that run. */
export type ShutOutHosts = (instance: Pick<Instance, 'node' | 'port'>) => readonly string[];

export function shutOutText(hosts: readonly string[]): string {
  return `the callers on ${firstNames(hosts, namesMax)} are not admitted there; start the guards of these hosts`;
}

/** For a user who may not read the intention, nobody is shut out. */
export async function readShutOutHosts(session: Session, name: string): Promise<ShutOutHosts> {
  const service = labelOfService(name);
  const row = await ifAllowed(intentionRecords.getRaw(storeOf(session), service));
  const parsed = row && intentionRecords.read(row.value);
  if (parsed === undefined || 'problem' in parsed || parsed.value.mode !== 'enforce') return () => [];
  const records = await readGuardRecordsIfAllowed(session);
  if (records === undefined) return () => [];
  const running = new Set((await recordedNodes(session)).map((node) => node.name));
  // A host without a guard is admitted nowhere, so a deploy takes nothing from it.
  const callers = records.callers.filter(
    (it) => parsed.value.callers.includes(it.name) && running.has(it.node) && isAdmittedAt(it, service, 0),
  );
  return ({ node, port }) => {
    const places = records.places.filter((it) => it.service === service && it.node === node && it.port === port);
    const lagging = callers.filter(
      (it) => it.node !== node && places.some(({ revision }) => !isAdmittedAt(it, service, revision)),
    );
    return [...new Set(lagging.map((it) => it.node))];
  };
}
