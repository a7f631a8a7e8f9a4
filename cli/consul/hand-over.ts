// `sync consul --hand-over NODE`: makes the bridge copy a host that has both agents, so that either can
// stop without a moment in which one registry lacks its services.

import { printableLine } from '../../common/printable-text.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { grantDiscoveryLease } from '../../common/wire/api/discovery-lease.ts';
import { LeaseGrantRequest } from '../../common/wire/api/generated/messages.ts';
import { handOverPrefix, isBridgeSource } from '../../registry/records/sync/consul-bridge.ts';
import { askCluster } from '../cluster-call.ts';
import { orExit } from '../exit-error.ts';
import { readAclState } from '../reads/acl-read.ts';
import { usageError } from '../service-arguments.ts';
import { durationFlag, textFlag } from '../verb.ts';
import { readBridgeState } from './bridge-state.ts';
import { missedRules, missedRulesAdvice } from './exported-rights.ts';
import { readHost } from './host-read.ts';
import { disagreements, missingCopies } from './host-services.ts';
import { type Bridge, defineMode, fromConsul } from './mode.ts';
import { counted } from './name-list.ts';
import { refusal } from './refusal.ts';
import { doubtAboutLists } from './whole-lists.ts';

const handOverMs = 600_000;
const pauseMsMin = 50;
const pauseMsMax = 2000;

export const handOver = defineMode({
  flag: 'hand-over',
  usage: 'NODE --consul-addr URL [flags]',
  summary: "prepares a host that runs both Consul's agent and Rollcall's for stopping one of them",
  details:
    'The bridge must run with --export. For ten minutes, or until one agent stops, both registries list the\n' +
    "host's instances twice. It exits with 1 if the two agents differ in their services, addresses, ports or health.",
  options: {
    'hand-over': textFlag('', 'NODE', 'the name of the host in both registries'),
    timeout: durationFlag('30s', 'how long to wait for the copies', { minMs: 0, maxMs: 300_000 }),
  },
  async run(bridge, { handOver: host, timeout }) {
    if (host === '') throw usageError('--hand-over needs the name of a node');
    const { consul, node, session } = bridge;
    const doubt = await fromConsul(doubtAboutLists(consul));
    await inspect(bridge, host);
    const missed = missedRules((await readAclState(session)).table, [host]);
    if (missed.length > 0)
      throw refusal(session, `tokens would see other instances in Consul; ${missedRulesAdvice}`, missed);
    const { id } = await orExit(
      grantDiscoveryLease(session.client, LeaseGrantRequest.create({ ttl: handOverMs / 1000 }), session.call()),
    );
    const key = Buffer.from(handOverPrefix(node) + host.toLowerCase());
    const { prevKv } = await askCluster(session, 'put', { key, lease: id, prevKv: true });
    const count = await awaitCopies(bridge, host, timeout).catch(async (error: unknown) => {
      // Somebody may rely on an earlier hand-over. If the revocation fails, the lease still expires.
      if (prevKv === undefined) await askCluster(session, 'leaseRevoke', { id }).catch(() => {});
      throw error;
    });
    if (doubt !== undefined)
      session.out.complain(`Warning: services that the token may not read were not compared: ${doubt}`);
    const name = printableLine(host);
    session.out.write(`both registries have copies of the ${counted(count, 'instance')} of ${name}\n`);
    session.out.write(
      `either agent of ${name} may be stopped now; the hand-over lasts ${formatDuration(handOverMs)}\n`,
    );
    return 0;
  },
});

/** Resolves with the number of the host's instances. */
async function awaitCopies(bridge: Bridge, host: string, timeoutMs: number): Promise<number> {
  const { clock } = bridge.session;
  const endMs = clock.monotonicMs() + timeoutMs;
  for (let pauseMs = pauseMsMin; ; pauseMs = Math.min(2 * pauseMs, pauseMsMax)) {
    const { count, missing } = await inspect(bridge, host);
    if (missing.length === 0) return count;
    const leftMs = endMs - clock.monotonicMs();
    if (leftMs <= 0) {
      const message = `the bridge has not copied these within ${formatDuration(timeoutMs)}; keep both agents, and see "rollcall doctor"`;
      throw refusal(bridge.session, message, missing);
    }
    await sleep(clock, Math.min(pauseMs, leftMs));
  }
}

/** Throws an ExitError if waiting cannot make the hand-over safe. */
async function inspect(bridge: Bridge, host: string): Promise<{ count: number; missing: readonly string[] }> {
  const { node, session } = bridge;
  const { isRunning, status } = await readBridgeState(bridge);
  if (!isRunning) throw refusal(session, `no copy of ${node} is running; start "rollcall sync consul --export" first`);
  if (status?.trouble !== undefined) throw refusal(session, `${node} is not working: ${status.trouble}`);
  if (!isBridgeSource(status?.source) || !status?.exports) {
    throw refusal(session, `${node} does not export to Consul; start it as "rollcall sync consul --export"`);
  }
  const sides = await readHost(bridge, host);
  const differing = disagreements(sides);
  if (differing.length > 0)
    throw refusal(session, `the agents of ${host} differ; keep both until they agree`, differing);
  return { count: sides.rollcall.own.length, missing: missingCopies(sides) };
}
