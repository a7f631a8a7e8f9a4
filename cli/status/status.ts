// `status`: what is up and what is failing, on one screen. This file decides what is counted, how
// much is shown, and the exit code.

import { printableLine } from '../../common/printable-text.ts';
import type { Condition } from '../../registry/overview/condition.ts';
import { exitCodes } from '../exit-error.ts';
import { columns } from '../format/columns.ts';
import { timeText } from '../format/wall-time.ts';
import type { ListedNode } from '../reads/node-rows.ts';
import type { JudgedService } from '../reads/service-rows.ts';
import { usageError } from '../service-arguments.ts';
import { defineVerb, noOptions, type Verb } from '../verb.ts';
import { type CoreStatus, type RegistryStatus, readCore, readRegistryStatus } from './read-status.ts';

const shownMax = 5;
const lineCharsMax = 120;

export const status: Verb = defineVerb({
  name: 'status',
  usage: '[flags]',
  summary: 'shows on one screen which core nodes, hosts and services are up, and which are failing',
  details:
    'Exits with 1 if a core node is down, if a service has no available instance, if there is an alarm or no leader,\n' +
    'or if the registry cannot be read. A failed host, or a service that still has an available instance, does not count.',
  options: noOptions,
  async run({ advice, args, session }) {
    if (args.length > 0) throw usageError('status takes no arguments; "rollcall explain NAME" is for one service');
    const hidden = { nodes: [], alarms: [], problem: 'the agent does not show them; run this as root or as a viewer' };
    const core: CoreStatus = session.agent === undefined ? await readCore(session) : hidden;
    const registry = await readRegistryStatus(session, core);
    const isKnown = typeof registry !== 'string';
    const isCoreWell = core.leader !== '' && core.alarms.length === 0 && !core.nodes.some(isDown);
    const ok = isCoreWell && isKnown && registry.services.every(({ passing }) => passing > 0);
    if (session.printer.format === 'json') {
      session.out.write(
        `${JSON.stringify({ ok, core, ...(isKnown ? summaryOf(registry) : { problem: registry }) })}\n`,
      );
    } else {
      const rest = isKnown ? registryLines(registry) : [`Hosts and services: unknown: ${registry}`];
      const next = isCoreWell && isKnown ? [] : ['', advice.silent ?? '"rollcall doctor" says what to do.'];
      session.out.write([...coreLines(core), '', ...rest, ...next].map((line) => `${printableLine(line)}\n`).join(''));
    }
    return ok ? 0 : exitCodes.error;
  },
});

function isDown({ state }: CoreStatus['nodes'][number]): boolean {
  return state === 'down';
}

interface Summary {
  readonly isStale: boolean;
  readonly hosts: { readonly up: number } & Readonly<Record<'failed' | 'drained' | 'rejecting', readonly ListedNode[]>>;
  readonly services: { readonly ok: number } & Readonly<Record<'failing' | 'drained', readonly JudgedService[]>>;
}

/** A host that has left on purpose, and a node without an agent, are neither up nor failed. */
function summaryOf({ hosts, isStale, services }: RegistryStatus): Summary {
  const failed = hosts.filter(({ end }) => end === 'expired').sort((a, b) => (b.since ?? 0) - (a.since ?? 0));
  const failing = services.filter(({ condition }) => !['ok', 'paused'].includes(condition));
  const drained = services.filter(({ condition }) => condition === 'paused');
  const up = hosts.filter(({ status }) => status === 'up');
  return {
    isStale,
    hosts: {
      up: up.filter(({ isExternal }) => !isExternal).length,
      failed,
      drained: up.filter(({ isDrained }) => isDrained),
      rejecting: up.filter(({ rejected }) => rejected),
    },
    services: { ok: services.length - failing.length - drained.length, failing, drained },
  };
}

function coreLines({ alarms, leader, nodes, problem }: CoreStatus): string[] {
  const lead = leader ? `${leader} leads` : leader === '' ? 'NO LEADER' : 'only root is told who leads';
  const counts = `${nodes.length - nodes.filter(isDown).length} of ${nodes.length} up, ${lead}`;
  return [
    `Core nodes: ${problem === undefined ? counts : `unknown: ${problem}`}`,
    ...table(nodes.map((it) => [it.name || 'endpoint', isDown(it) ? 'DOWN' : it.state, it.url, it.problem ?? ''])),
    ...alarms.map((alarm) => `  ALARM: ${alarm}`),
  ];
}

function registryLines(registry: RegistryStatus): string[] {
  const { hosts, isStale, services } = summaryOf(registry);
  const hostRows = [
    ...hosts.failed.map((it) => [
      it.node,
      'FAILED',
      it.since === undefined ? '' : `since ${timeText(it.since)}`,
      it.cause,
    ]),
    ...hosts.drained.map((it) => [it.node, 'drained', '', '']),
    ...hosts.rejecting.map((it) => [it.node, 'up', `rejected definitions: ${it.rejected!.length}`, it.rejected![0]!]),
  ];
  const words: Partial<Record<Condition, string>> = { down: 'DOWN', paused: 'DRAINED' };
  const serviceRows = [...services.failing, ...services.drained].map((it) => {
    return [
      it.service,
      words[it.condition] ?? it.condition,
      `${it.passing} of ${it.total} available`,
      it.problem ?? '',
    ];
  });
  const drained = ({ length }: readonly unknown[]): string => (length === 0 ? '' : `, ${length} drained`);
  return [
    ...(isStale ? ['Without a leader, this is the last known state.'] : []),
    `Hosts: ${hosts.up} up, ${hosts.failed.length} failed${drained(hosts.drained)}`,
    ...firstOf(hostRows, '"rollcall node list" shows all'),
    '',
    `Services: ${services.ok} ok, ${services.failing.length} failing${drained(services.drained)}`,
    ...firstOf(serviceRows, '"rollcall service list" shows all, and "rollcall explain NAME" says why'),
  ];
}

function firstOf(rows: readonly string[][], advice: string): string[] {
  const more = rows.length > shownMax ? `and ${rows.length - shownMax} more; ` : '';
  return rows.length === 0 ? [] : [...table(rows.slice(0, shownMax)), `  ${more}${advice}`];
}

function table(rows: readonly string[][]): string[] {
  const lines = columns(['', '', '', ''], rows).split('\n').slice(1, -1);
  return lines.map((line) => `  ${line.length > lineCharsMax ? `${line.slice(0, lineCharsMax - 1)}…` : line}`);
}
