// `status`: what is up and what is failing, on one screen. This file decides what is counted, how
// much is shown, and the exit code.

import { printableLine } from '../../common/printable-text.ts';
import { exitCodes } from '../exit-error.ts';
import { columns } from '../format/columns.ts';
import { timeText } from '../format/wall-time.ts';
import type { ListedNode } from '../reads/node-rows.ts';
import type { JudgedService } from '../service/service-rows.ts';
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
    'Exits with 1 if a core node or a service is down, if there is an alarm or no leader, or if the registry\n' +
    'cannot be read. A failed host, or a service that still has an available instance, does not count.',
  options: noOptions,
  async run({ advice, args, session }) {
    if (args.length > 0) throw usageError('status takes no arguments; "rollcall explain NAME" is for one service');
    const hidden = { nodes: [], alarms: [], problem: 'the agent does not show them; run this as root or as a viewer' };
    const core: CoreStatus = session.agent === undefined ? await readCore(session) : hidden;
    const registry = await readRegistryStatus(session, core);
    const isKnown = typeof registry !== 'string';
    const isCoreWell = core.leader !== '' && core.alarms.length === 0 && !core.nodes.some(isDown);
    const ok = isCoreWell && isKnown && !registry.services.some(({ condition }) => condition === 'down');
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
  readonly hosts: { readonly up: number; readonly failed: readonly ListedNode[] };
  readonly services: { readonly ok: number; readonly failing: readonly JudgedService[] };
}

/** A host that has left on purpose, and a node without an agent, are neither up nor failed. */
function summaryOf({ hosts, isStale, services }: RegistryStatus): Summary {
  const failed = hosts.filter(({ end }) => end === 'expired').sort((a, b) => (b.since ?? 0) - (a.since ?? 0));
  const failing = services.filter(({ condition }) => !['ok', 'paused', 'unchecked'].includes(condition));
  return {
    isStale,
    hosts: { up: hosts.filter(({ status }) => status === 'up').length, failed },
    services: { ok: services.length - failing.length, failing },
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
  const failed = hosts.failed.map((it) => [it.node, 'FAILED', `since ${timeText(it.since)}`, it.cause]);
  const failing = services.failing.map(({ condition, passing, problem = '', service, total }) => {
    return [service, condition === 'down' ? 'DOWN' : condition, `${passing} of ${total} available`, problem];
  });
  return [
    ...(isStale ? ['Without a leader, this is the last known state.'] : []),
    `Hosts: ${hosts.up} up, ${failed.length} failed`,
    ...firstOf(failed, '"rollcall node list" shows all'),
    '',
    `Services: ${services.ok} ok, ${failing.length} failing`,
    ...firstOf(failing, '"rollcall service list" shows all, and "rollcall explain NAME" says why'),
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
