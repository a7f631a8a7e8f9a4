// Tries the ports of a service's instances from this machine and user, and says for each what the intention
// promises and what happened. `intention verify` prints that, and `intention mode … enforce` ends with it.

import { isIP } from 'node:net';
import { runBounded } from '../../common/runtime/tasks/run-bounded.ts';
import { ownerAt } from '../../network/intentions/listeners.ts';
import { RealMachine } from '../../network/intentions/real-machine.ts';
import { nodesByAddress } from '../../network/intentions/refusals.ts';
import { viaOf } from '../../network/intentions/review.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { unguardedCheck } from '../../registry/records/intentions/intention.ts';
import { admitsAsker, askerFor, nodeOf } from '../explain/own-admission.ts';
import { serviceName } from '../explain/port-probes.ts';
import { recordedNodes } from '../reads/node-read.ts';
import type { Session } from '../session.ts';
import type { Facts } from './standing.ts';

/** A refusal takes a second. */
export const trialsMax = { atOnce: 250, inAll: 1_000 } as const;

interface Outcome {
  readonly expected?: 'admitted' | 'refused';
  readonly observed?: 'admitted' | 'refused';
  /** Why nothing was observed. */
  readonly untested?: string;
}

type Row = Outcome & Pick<Instance, 'address' | 'id' | 'node' | 'port'>;

/** The reasons for which no test is possible on any machine, and none is promised. */
const exempt = {
  portless: 'it has no port',
  alias: 'its address is the name of a service',
  udp: 'it uses UDP',
  standby: 'it is a standby',
} as const;

/** Whether a port that should have been tested was not. */
export const isOpenQuestion = ({ untested }: Outcome): boolean =>
  untested !== undefined && !Object.values<string>(exempt).includes(untested);

export const differs = ({ expected, observed }: Outcome): boolean => observed !== undefined && observed !== expected;

/** The other addresses at which the machine of an instance must refuse everybody, because of its `--calls-via`. */
function outsideAddresses({ intention, records, service }: Facts, { address, node, port }: Row): readonly string[] {
  const outside = intention.mode === 'enforce' ? (viaOf(records, service, node)?.outside ?? []) : [];
  const places = records.places.filter((it) => it.service === service && it.node === node && it.port === port);
  return outside.filter((other) => other !== address && places.some((it) => it.address === other));
}

/** One row for each port of each instance, and for each of its `outsideAddresses`. With `only`, just those with that expectation. */
export async function tryInstances(session: Session, facts: Facts, only?: Outcome['expected']): Promise<Row[]> {
  const reviewed = { ...facts, owners: nodesByAddress(facts.records, await recordedNodes(session)) };
  const { places, reports } = facts.records;
  const registered = facts.instances
    .flatMap((it) => it.ports?.map((port) => ({ ...it, ...port })) ?? it)
    .map((it) => {
      // A floating address leads to the active machine, so a standby is tried at its own.
      const isStandby = places.some((own) => own.isStandby && own.node === it.node && own.address === it.address);
      return { ...it, isStandby, address: (isStandby && reports.get(it.node)?.addresses[0]) || it.address };
    });
  const own = nodeOf(reviewed, await askerFor([]));
  const ports = registered.flatMap((it) => [
    { ...it, isOutside: false },
    // A machine reaches its own addresses through loopback.
    ...(it.node === own ? [] : outsideAddresses(facts, it)).map((address) => ({ ...it, address, isOutside: true })),
  ]);
  const listeners = await (await RealMachine.open()).listeners(new Set(ports.map(({ port }) => port)));
  let started = 0;
  const attempt = async ({
    address,
    checks,
    node,
    port,
    protocol,
    isStandby,
    isOutside,
  }: (typeof ports)[number]): Promise<Outcome> => {
    if (port === 0) return { untested: exempt.portless };
    if (serviceName.test(address)) return { untested: exempt.alias };
    const [target] = isIP(address) === 0 ? await session.lookUpHost(address).catch(() => []) : [address];
    if (target === undefined) return { untested: 'its name cannot be resolved' };
    const asker = await askerFor([target]);
    const isOwn = node === nodeOf(reviewed, asker);
    const isForeignLoopback = !isOwn && node !== '' && ['127.0.0.1', '::1'].includes(target);
    if (asker.sources.length === 0 || isForeignLoopback) return { untested: 'this machine has no route to it' };
    const isLocal = isOwn || asker.sources.includes(target);
    const servesPort = isLocal && ownerAt(listeners, { address: target, port }) === asker.userId;
    const isStranger = (isOutside && !isLocal) || (!servesPort && !admitsAsker(reviewed, asker, isLocal));
    const expected = isStranger && facts.intention.mode === 'enforce' ? 'refused' : 'admitted';
    if (only !== undefined && expected !== only) return { expected };
    if (protocol === 'udp') return { expected, untested: exempt.udp };
    if (started++ >= trialsMax.inAll) return { expected, untested: `only ${trialsMax.inAll} ports are tried` };
    const reach = await session.testPort(target, port, isStranger);
    if (reach === 'withheld')
      return { expected, untested: 'only Linux can probe without a guard noting a refused caller' };
    if (reach === 'unknown') return { expected, untested: 'the probe has no result' };
    if (reach === 'dead' && isStandby && !isStranger) return { expected, untested: exempt.standby };
    const isDown = checks.some(({ id, status }) => status === 'critical' && id !== unguardedCheck.id);
    if (reach === 'dead' && isDown) return { expected, untested: 'it fails a check, so its silence proves nothing' };
    return { expected, observed: reach === 'alive' ? 'admitted' : 'refused' };
  };
  const rows = ports.map(({ address, id, node, port }): Row => ({ id, node, address, port }));
  const tasks = ports.map((it, at) => async () => void Object.assign(rows[at]!, await attempt(it)));
  await runBounded(tasks, trialsMax.atOnce);
  return rows.filter(({ expected }) => only === undefined || expected === only);
}
