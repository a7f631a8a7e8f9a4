// `node list`: the nodes of the registry, and the agents that have failed or have just left.

import { nearestNames } from '../../common/config/nearest.ts';
import { printableLine } from '../../common/printable-text.ts';
import { type Instance, isServing } from '../../registry/records/instances/instance.ts';
import { failedTtlSeconds } from '../../registry/records/leases/failed-records.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { labelTexts } from '../../registry/records/nodes/node.ts';
import { isHiddenBy } from '../../registry/records/routing/split.ts';
import { failure } from '../exit-error.ts';
import { timeText } from '../format/wall-time.ts';
import { readJournalIfPossible } from '../reads/journal-read.ts';
import { suggestion } from '../reads/known-names.ts';
import { readNodes } from '../reads/node-read.ts';
import type { ListedNode } from '../reads/node-rows.ts';
import { surveyNode } from '../reads/registry-survey.ts';
import { usageError } from '../service-arguments.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { defineVerb, listFlag, noOptions, type Verb } from '../verb.ts';

export const nodeList = defineVerb({
  name: 'node list',
  usage: '[flags]',
  summary: 'lists the nodes with their instances, and the agents that have failed or have left in the last day',
  options: { label: listFlag('NAME[=VALUE]', 'only nodes with this label of --node-meta; may be repeated') },
  async run({ args, session, values }) {
    if (args.length > 0) throw usageError('node list takes no arguments');
    if (values.label.some((wanted) => wanted.startsWith('='))) throw usageError('--label: expected NAME or NAME=VALUE');
    const { nodes } = await readOverview(session);
    const rows = nodes.filter((row) => values.label.every((wanted) => hasLabel(row, wanted)));
    const hasLabels = rows.some(({ labels }) => labels !== undefined);
    printService(session, {
      header: [
        'NODE',
        'ADDRESS',
        'STATUS',
        'SINCE',
        'AVAILABLE',
        'TOTAL',
        'PROBLEM',
        'RELEASE',
        ...(hasLabels ? ['LABELS'] : []),
      ],
      rows: rows.map(({ node, address, status, end, since, passing, total, cause, release, labels }) => [
        node,
        address || '-',
        status === 'gone' ? (end === 'deregistered' ? 'left' : 'failed') : status,
        timeText(since),
        String(passing),
        String(total),
        cause || '-',
        release ?? '-',
        ...(hasLabels ? [labelTexts(labels).join(',') || '-'] : []),
      ]),
      json: rows,
    });
    return 0;
  },
});

/** The instances include all that are on the node `shown`. */
async function readOverview(session: Session, shown = '') {
  const survey = await surveyNode(session, shown);
  const instances = survey.instances.map(({ instance }) => instance);
  const entries = await readJournalIfPossible(session, session.clock.wallMs() - failedTtlSeconds * 1_000);
  const { rules } = survey.catalog.routing;
  const isHidden = (instance: Instance): boolean =>
    isHiddenBy(rules.splitOf(labelOfService(instance.service)), instance);
  return { instances, nodes: await readNodes(session, { instances, counted: survey.counted, entries, isHidden }) };
}

function hasLabel({ labels = {} }: ListedNode, wanted: string): boolean {
  return wanted.includes('=') ? labelTexts(labels).includes(wanted) : Object.hasOwn(labels, wanted);
}

/** `node show`: one row of `node list`, and the instances on that node. */
export const nodeShow: Verb = defineVerb({
  name: 'node show',
  usage: 'NODE',
  summary: 'shows the status of a node, and its instances',
  options: noOptions,
  async run({ args: [name, ...more], session }) {
    if (!name || more.length > 0) throw usageError('node show needs one argument, the name of the node');
    const { instances: all, nodes } = await readOverview(session, name);
    const row = nodes.find(({ node }) => node === name);
    if (row === undefined) {
      const names = nodes.map(({ node }) => node);
      throw failure(`there is no node "${name}"${suggestion(nearestNames(name, names, 3))}`);
    }
    const instances = all
      .filter(({ node }) => node === name)
      .map((it) => ({ service: it.service, id: it.id, port: it.port, isAvailable: isServing(it) }));
    const status = [row.status, row.address, row.cause].filter(Boolean).join(', ');
    if (session.printer.format !== 'json') session.out.write(`${printableLine(`${name}: ${status}`)}\n`);
    printService(session, {
      header: ['SERVICE', 'ID', 'PORT', 'AVAILABLE'],
      rows: instances.map(({ service, id, port, isAvailable }) => [service, id, `${port}`, isAvailable ? 'yes' : 'no']),
      json: { ...row, instances },
    });
    const further = session.printer.format === 'json' ? [] : (row.rejected?.slice(1) ?? []);
    if (row.labels !== undefined && session.printer.format !== 'json')
      session.out.write(`${printableLine(`labels: ${labelTexts(row.labels).join(', ')}`)}\n`);
    for (const text of further) session.out.write(`${printableLine(`also rejected: ${text}`)}\n`);
    return 0;
  },
});
