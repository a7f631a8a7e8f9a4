// `service drain` and `node drain`: take instances out of the answers without stopping them, and
// return when nobody gets them any more, and the requests of proxies there are over.

import { printableLine } from '../../common/printable-text.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { shellWord } from '../../common/shell-word.ts';
import { goneForMs } from '../../registry/journal/explanation.ts';
import {
  covers,
  type DrainMark,
  endsWithNode,
  formatDrainedMark,
  marksToUndo,
  processOf,
  runsOn,
  withoutTwins,
} from '../../registry/records/drains/drained-instances.ts';
import { type Instance, isServing } from '../../registry/records/instances/instance.ts';
import { isStoppedInConsul, whyStaysOut } from '../../registry/records/instances/verdict.ts';
import { idOfSlot, nodeOfSlot } from '../../registry/records/layouts/instance-slot.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { isHiddenBy } from '../../registry/records/routing/split.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { readShutOutHosts, shutOutText } from '../reads/admission-read.ts';
import { readJournalIfPossible } from '../reads/journal-read.ts';
import { readNodes } from '../reads/node-read.ts';
import { type ListedInstance, readRegistry } from '../reads/registry-read.ts';
import { type CountedService, surveyNode, surveyRegistry } from '../reads/registry-survey.ts';
import { readRoutingIfAllowed } from '../reads/routing-read.ts';
import { findInstance } from '../service/find-instance.ts';
import { usageError, withServiceName } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, durationFlag, flag } from '../verb.ts';
import { type MarkChange, type Marked, markDrained, markNode, readMarks, readNodeMark } from './drain-marks.ts';
import { refuseUnfinished, unverifiedError } from './drain-verdict.ts';
import { awaitDrain, type OpenKind, openText, unreportedText } from './drain-wait.ts';

const options = {
  undo: flag('return the instance again'),
  connections: flag('also wait for idle connections of routes, virtual addresses, tunnels and WebSockets'),
  'requests-only': flag('wait for no connection, even if its client keeps using it'),
  timeout: durationFlag('30s', 'how long to wait for DNS responders, proxies and their requests', {
    minMs: 0,
    maxMs: 3_600_000,
  }),
} as const;

const details =
  'Returns when every DNS responder and proxy has confirmed that it no longer returns the instance, the TTL of\n' +
  'older answers has passed, and no client of a proxy sends anything there or waits for an answer, in any protocol.\n' +
  'After --timeout, it names what is missing and exits with 1. Idle connections stay, unless --connections waits for them.\n' +
  'It waits for xDS clients, Traefik and "service resolve --watch" too, and names those whose requests it cannot see.\n' +
  'It exits with 69 if it cannot ask everybody: a silent host has used the service, or another datacenter cannot be\n' +
  'read. During a move from Consul, it exits with 1 while Consul returns the instance, and says how to end that.\n';

export const serviceDrain = defineVerb({
  name: 'service drain',
  usage: 'NAME ID [flags]',
  summary: 'makes an instance unavailable, and waits until no client gets it',
  details: `${details}It lasts until --undo, also over reboots, unless somebody removes the instance or it is absent for 30 days.`,
  options,
  async run({ args, values, session }) {
    const [service, id, ...more] = withServiceName(args);
    if (!service || !id || more.length > 0) {
      throw usageError('service drain needs two arguments, the name of the service and the id of the instance');
    }
    const request = { ...values, what: `${service}/${id}`, command: 'rollcall service drain' };
    const absent = values.undo ? await marksOfAbsent(session, service, id) : [];
    if (absent.length > 0) {
      await undo(session, absent, request);
      return 0;
    }
    const { instances, slot } = await findInstance(session, service, id);
    const found = instances.find((each) => each.instance.slot === slot);
    if (found === undefined) await (values.undo ? undo : drain)(session, [{ service, slot }], request);
    else if (values.undo) await undoProcess(session, found.instance, request);
    else {
      const served = servedBy([found.instance]);
      await drain(session, [found.instance], { ...request, served, verify: () => refuseSuccessor(session, found) });
    }
    return 0;
  },
});

export const nodeDrain = defineVerb({
  name: 'node drain',
  usage: 'NODE [flags]',
  summary: 'makes all instances on a node unavailable, and waits until no client gets them',
  details: `${details}It lasts until --undo, also over reboots and for instances that are registered later. A host may drain itself.\n--undo leaves the drains of single instances.`,
  options,
  async run({ args, values, session }) {
    const [node, ...more] = args;
    if (!node || more.length > 0) throw usageError('node drain needs one argument, the name of the node');
    const isThere = (it: Instance): boolean => runsOn(it, node);
    const instancesThere = async (): Promise<readonly Instance[]> =>
      withoutTwins((await surveyNode(session, node)).instances.map(({ instance }) => instance).filter(isThere));
    const before = await instancesThere();
    if (before.length === 0 && !(await isKnownNode(session, node))) {
      throw new ExitError(exitCodes.error, `node "${node}" has no instances`);
    }
    const command = 'rollcall node drain';
    const ofNode = await readNodeMark(session, node);
    if (values.undo) {
      await undoNode(session, { node, ofNode, own: before });
      return 0;
    }
    // A drain that is repeated keeps its time.
    await markNode(session, node, ofNode ?? Buffer.from(formatDrainedMark(session.clock.wallMs())), command);
    // Their own marks are what readers confirm.
    const own = await instancesThere();
    const isOfNode = (mark: DrainMark): boolean => ofNode !== undefined && endsWithNode(mark, ofNode);
    await drain(session, own, { ...values, what: countText(own, node), command, served: servedBy(before), isOfNode });
    return 0;
  },
});

function countText({ length }: readonly unknown[], node: string): string {
  return `${length} ${length === 1 ? 'instance' : 'instances'} on ${node}`;
}

interface DrainedNode {
  readonly node: string;
  /** The value of its mark. */
  readonly ofNode: Buffer | undefined;
  readonly own: readonly Instance[];
}

async function undoNode(session: Session, { node, ofNode, own }: DrainedNode): Promise<void> {
  const command = 'rollcall node drain --undo';
  const marks = await marksOfNode(session, node, own);
  const [ended, left] = [true, false].map((ends) => marks.filter((mark) => endsWithNode(mark, ofNode) === ends));
  await markNode(session, node, undefined, command);
  await markDrained(session, ended!, { isDrained: false, command });
  const staying = own.filter((instance) => left!.some((mark) => covers(mark, instance)));
  const back = own.filter((instance) => !staying.includes(instance));
  session.out.write(`no longer drained: ${countText(back, node)}\n`, { isDrained: false, instances: namesOf(ended!) });
  for (const { id, service } of staying) {
    const undoing = `rollcall service drain ${shellWord(service)} ${shellWord(id)} --undo`;
    session.out.complain(
      printableLine(`Note: ${service}/${id} was drained by itself, and stays so until "${undoing}"`),
    );
  }
}

/** A node without instances may be drained in advance, or while it is switched off. */
async function isKnownNode(session: Session, node: string): Promise<boolean> {
  const entries = await readJournalIfPossible(session, session.clock.wallMs() - goneForMs);
  return (await readNodes(session, { instances: [], entries })).some((listed) => listed.node === node);
}

/** Also those of instances that the node has lost since. They would apply when those return. */
async function marksOfNode(session: Session, node: string, own: readonly Instance[]): Promise<readonly DrainMark[]> {
  const keys = new Set(own.map(({ service, slot }) => `${service}/${slot}`));
  const isOfHost = ({ isOfImport, process }: DrainMark): boolean =>
    isOfImport && process?.split('/')[0] === node.toLowerCase();
  return (await readMarks(session)).filter(
    (mark) => keys.has(`${mark.service}/${mark.slot}`) || nodeOfSlot(mark.slot) === node || isOfHost(mark),
  );
}

/** The marks of the instance with this id or slot, unless a registered instance is meant. */
async function marksOfAbsent(session: Session, service: string, id: string): Promise<readonly DrainMark[]> {
  const marks = await readMarks(session, service);
  const named = marks.filter(({ slot }) => slot === id || idOfSlot(slot) === id.replaceAll('/', '-'));
  if (named.length === 0) return [];
  const present = await readInstances(session, service);
  if (present.some((it) => it.slot === id || (it.id === id && it.status === 'draining'))) return [];
  const processes = new Map(named.map(({ process, slot }) => [process, slot]));
  if (processes.size > 1) {
    const choices = [...processes.values()].slice(0, 5).join(' or ');
    throw new ExitError(
      exitCodes.error,
      printableLine(`${processes.size} drained instances have the id "${id}": use ${choices} instead`),
    );
  }
  return marks.filter(({ process, slot }) => processes.has(process) && !present.some((it) => it.slot === slot));
}

async function readInstances(session: Session, service: string): Promise<readonly Instance[]> {
  return (await readRegistry(session, service)).instances.map(({ instance }) => instance);
}

/** A key that was written just before the mark has not inherited it. */
async function refuseSuccessor(session: Session, { instance, key, lease }: ListedInstance): Promise<void> {
  const inService = (await readRegistry(session, instance.service)).instances;
  const all = inService.some((it) => it.key === key) ? inService : (await readRegistry(session)).instances;
  const isSame = (it: ListedInstance): boolean => it.lease === lease && processOf(it.instance) === processOf(instance);
  const successor = all.find((it) => lease !== 0n && isSame(it) && isServing(it.instance))?.instance;
  if (successor === undefined) return;
  const text = `it has been registered again meanwhile, and is not drained as ${successor.service}/${successor.slot}`;
  throw new ExitError(exitCodes.error, printableLine(`${text}; drain that`));
}

function servedBy(instances: readonly Instance[]): readonly string[] {
  return [...new Set(instances.filter(isServing).map(({ service }) => service))];
}

/** Never rejects, because the marks are set. */
async function warnOfLastInstances(session: Session, { served = [] }: DrainRequest): Promise<void> {
  if (served.length === 0) return;
  const isServed = ({ name }: CountedService): boolean => served.includes(name);
  const read =
    served.length === 1 ? readRegistry(session, served[0]) : surveyRegistry(session, { wanted: () => isServed });
  const instances = await read
    .then((content) => content.instances.map(({ instance }) => instance))
    .catch((error: unknown) => {
      session.out.complain(`Warning: it is unknown whether other instances are left: ${messageOf(error)}`);
      return undefined;
    });
  if (instances === undefined) return;
  const left = new Set(servedBy(instances).map(labelOfService));
  for (const service of served.filter((name) => !left.has(labelOfService(name)))) {
    session.out.complain(`Warning: this drains the last available instance of ${service}; --undo takes that back`);
  }
}

/** The instances that are left may be hidden, or so new that some callers could only use the drained ones. */
async function reviewRest(session: Session, drained: readonly Marked[]): Promise<void> {
  const { rules } = (await readRoutingIfAllowed(session)).table;
  for (const service of new Set(drained.map((it) => it.service))) {
    const split = rules.splitOf(labelOfService(service));
    const isGuarded = drained.some((it) => it.service === service && 'isGuarded' in it && it.isGuarded);
    if (!isGuarded && split.length === 0) continue;
    const available = (await readInstances(session, service)).filter(isServing);
    const left = available.filter((instance) => !isHiddenBy(split, instance));
    if (left.length === 0 && available.length > 0) {
      session.out.complain(
        printableLine(`Warning: the split hides every available instance of ${service} that is left`),
      );
    }
    if (!isGuarded) continue;
    const [first = [], ...others] = left.map(await readShutOutHosts(session, service));
    const hosts = first.filter((host) => others.every((each) => each.includes(host)));
    if (hosts.length === 0) continue;
    const text = `only new instances of ${service} are left, and ${shutOutText(hosts)}, or use --undo`;
    throw new ExitError(exitCodes.error, printableLine(text));
  }
}

async function undoProcess(session: Session, instance: Instance, request: DrainRequest): Promise<void> {
  if (instance.isNodeDrained) {
    const advice = `"rollcall node drain ${instance.drainedNode ?? instance.node} --undo" takes that back`;
    throw new ExitError(exitCodes.error, `${request.what} is drained with its whole node; ${advice}`);
  }
  const slots = new Set((await readInstances(session, instance.service)).map(({ slot }) => slot));
  await undo(session, marksToUndo(await readMarks(session, instance.service), instance, slots), request);
  const after = (await readInstances(session, instance.service)).find(({ slot }) => slot === instance.slot);
  if (after === undefined || !(after.isTwinInMaintenance || isStoppedInConsul(after))) return;
  const why = whyStaysOut({ ...after, isTwinInMaintenance: true, node: after.sourceNode ?? after.node });
  session.out.complain(`Warning: ${request.what} stays out: ${why}`);
}

interface DrainRequest extends Pick<MarkChange, 'isOfNode'> {
  readonly timeout: number;
  readonly connections?: boolean;
  readonly requestsOnly?: boolean;
  /** For messages. */
  readonly what: string;
  readonly command: string;
  /** The services that had an available instance among the drained ones. */
  readonly served?: readonly string[];
  /** Runs when everybody has confirmed the drain. */
  readonly verify?: () => Promise<void>;
}

function namesOf(marked: readonly Marked[]): { service: string; id: string }[] {
  return marked.map((it) => ({ service: it.service, id: 'id' in it ? it.id : it.slot }));
}

async function undo(session: Session, marks: readonly Marked[], { command, what }: DrainRequest): Promise<void> {
  await markDrained(session, marks, { isDrained: false, command: `${command} --undo` });
  session.out.write(`no longer drained: ${what}\n`, { isDrained: false, instances: namesOf(marks) });
}

async function drain(session: Session, instances: readonly Marked[], request: DrainRequest): Promise<void> {
  const { timeout, what, command, isOfNode } = request;
  if (request.connections && request.requestsOnly) throw usageError('give --connections or --requests-only, not both');
  const allKinds: readonly OpenKind[] = ['requests', 'waiting', 'connections'];
  const kinds = allKinds.slice(0, request.connections ? 3 : request.requestsOnly ? 1 : 2);
  const revision = await markDrained(session, instances, { isDrained: true, command, isOfNode });
  await warnOfLastInstances(session, request);
  // They are given all the time that there is, but may as well be idle, so they do not fail the drain.
  const awaited = kinds.at(-1) === 'waiting' ? [...kinds, 'unsure' as const] : kinds;
  const progress = await awaitDrain(session, { instances, revision }, { timeoutMs: timeout, kinds: awaited });
  refuseUnfinished(session, progress, what, kinds);
  await request.verify?.();
  await reviewRest(session, instances);
  const ofKubernetes = kubernetesLine(instances.filter((it) => 'id' in it));
  if (ofKubernetes !== undefined) session.out.complain(ofKubernetes);
  const unreported = unreportedText(progress);
  if (unreported !== '') {
    const advice = 'no new ones are sent, so let the instance finish its requests when you stop it';
    session.out.complain(`Warning: cannot vouch for ${unreported}, whose open requests cannot be counted; ${advice}`);
  }
  const { confirmed, silent, unasked } = progress;
  const fields = { isDrained: true, instances: namesOf(instances), confirmed };
  const unverified = unverifiedError(progress, what);
  if (unverified !== undefined) {
    if (session.printer.format === 'json') session.out.write(`${JSON.stringify({ ...fields, silent, unasked })}\n`);
    throw unverified;
  }
  const readers = confirmed === 1 ? '1 DNS responder or proxy has' : `${confirmed} DNS responders and proxies have`;
  session.out.write(`drained ${what}: ${readers} confirmed it\n`, fields);
  const connections = openText(progress, 'waiting', 'connections');
  if (connections !== '') session.out.write(`still open: ${connections}\n`);
}

/** A pod leaves its Service before it is stopped, so its drain need not wait for that. */
function kubernetesLine(instances: readonly Instance[]): string | undefined {
  const origins = [
    ...new Set(instances.flatMap(({ origin = '' }) => (origin.startsWith('Kubernetes ') ? origin : []))),
  ];
  if (origins.length === 0) return undefined;
  const what = origins.length === 1 ? `the ${origins[0]}` : `${origins.length} Kubernetes Services`;
  return printableLine(`Warning: clients of ${what} are not drained; Kubernetes does that when you delete a pod`);
}
