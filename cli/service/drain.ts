// `service drain` and `node drain`: take instances out of the answers without stopping them, and
// return when nobody gets them any more, and the requests of proxies there are over.

import { isDenied } from '../../common/client/is-denied.ts';
import { goneForMs } from '../../registry/journal/explanation.ts';
import { drainedPrefix } from '../../registry/model/drained-instances.ts';
import type { Instance } from '../../registry/model/instance.ts';
import { nodeOfSlot } from '../../registry/model/instance-slot.ts';
import { drainedNodesPrefix } from '../../registry/model/key-kinds.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { readNodes } from '../reads/node-read.ts';
import { readRegistry, readRows } from '../reads/registry-read.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag } from '../verb.ts';
import { type MarkChange, type Marked, markDrained, markNode } from './drain-marks.ts';
import { awaitDrain, openText } from './drain-wait.ts';
import { findInstance } from './find-instance.ts';
import { readJournalIfPossible } from './journal-read.ts';

const options = {
  undo: flag('return the instance again'),
  timeout: {
    kind: 'duration',
    default: '30s',
    minMs: 0,
    maxMs: 3_600_000,
    section: 'Flags',
    help: 'how long to wait for DNS responders, proxies and their requests',
  },
} as const;

const details =
  'Returns when every DNS responder and proxy has confirmed that it no longer returns the instance, the TTL of\n' +
  'older answers has passed, and the HTTP requests and gRPC calls that proxies had there are over. After --timeout,\n' +
  'it names what is missing and exits with 1. Connections of routes, tunnels and WebSockets stay, and are named.\n' +
  'It also waits for the other datacenters, and names those that it cannot read.\n';

export const serviceDrain = defineVerb({
  name: 'service drain',
  usage: 'NAME ID [flags]',
  summary: 'makes an instance unavailable, and waits until no client gets it',
  details: `${details}It lasts until --undo or until the instance is deregistered, for at most 30 days.`,
  options,
  async run({ args, values, session }) {
    const [service, id, ...more] = args;
    if (!service || !id || more.length > 0) {
      throw usageError('service drain needs two arguments, the name of the service and the id of the instance');
    }
    const { instances, slot } = await findInstance(session, service, id);
    const { instance } = instances.find((each) => each.instance.slot === slot) ?? {};
    if (values.undo && instance?.isNodeDrained) {
      const advice = `"rollcall node drain ${instance.node} --undo" takes that back`;
      throw new ExitError(exitCodes.error, `${service}/${id} is drained with its whole node; ${advice}`);
    }
    await drain(session, [{ service, slot }], {
      ...values,
      what: `${service}/${id}`,
      command: 'rollcall service drain',
    });
    return 0;
  },
});

export const nodeDrain = defineVerb({
  name: 'node drain',
  usage: 'NODE [flags]',
  summary: 'makes all instances on a node unavailable, and waits until no client gets them',
  details: `${details}It lasts until --undo, also over restarts and for instances that are registered later.`,
  options,
  async run({ args, values, session }) {
    const [node, ...more] = args;
    if (!node || more.length > 0) throw usageError('node drain needs one argument, the name of the node');
    const instancesThere = async (): Promise<readonly Instance[]> =>
      (await readRegistry(session)).instances.map(({ instance }) => instance).filter((each) => each.node === node);
    if ((await instancesThere()).length === 0 && !(await isKnownNode(session, node))) {
      throw new ExitError(exitCodes.error, `node "${node}" has no instances`);
    }
    const command = `rollcall node drain${values.undo ? ' --undo' : ''}`;
    const isMarked = await markNodeIfAllowed(session, node, { isDrained: !values.undo, command });
    // Their own marks are what readers confirm, and all that releases before 0.3 know.
    const own = await instancesThere();
    const what = `${own.length} ${own.length === 1 ? 'instance' : 'instances'} on ${node}`;
    if (values.undo) await markDrained(session, await leftMarks(session, node, own), { isDrained: false, command });
    await drain(session, own, { ...values, what, command: 'rollcall node drain' });
    if (!isMarked && !values.undo) {
      session.out.complain(`Warning: ${mayNotMark}, so only the present instances are drained`);
    }
    return 0;
  },
});

const mayNotMark = `this user may not write ${drainedNodesPrefix()}`;

/** The user of a host may only drain its instances. It fails to take back what another user has ordered. */
async function markNodeIfAllowed(session: Session, node: string, change: MarkChange): Promise<boolean> {
  try {
    await markNode(session, node, change);
    return true;
  } catch (error) {
    if (!isDenied((error as Error).cause)) throw error;
    if (change.isDrained) return false;
    const { rows } = await readRows(session, drainedNodesPrefix());
    if (!rows.some(({ key }) => key.toString() === drainedNodesPrefix() + node)) return false;
    throw new ExitError(exitCodes.error, `${node} stays drained: ${mayNotMark}; run the command as root`);
  }
}

/** A node without instances may be drained in advance, or while it is switched off. */
async function isKnownNode(session: Session, node: string): Promise<boolean> {
  const entries = await readJournalIfPossible(session, session.clock.wallMs() - goneForMs);
  return (await readNodes(session, { instances: [], entries })).some((listed) => listed.node === node);
}

/** The marks of instances that this node has lost since. They would apply when those return. */
async function leftMarks(session: Session, node: string, present: readonly Marked[]): Promise<readonly Marked[]> {
  const { rows } = await readRows(session, drainedPrefix());
  return rows.flatMap(({ key }) => {
    const [service = '', slot = ''] = key.toString().slice(drainedPrefix().length).split('/');
    const isPresent = present.some((each) => each.service === service && each.slot === slot);
    return nodeOfSlot(slot) === node && !isPresent ? [{ service, slot }] : [];
  });
}

interface DrainRequest {
  readonly undo: boolean;
  readonly timeout: number;
  /** For messages. */
  readonly what: string;
  readonly command: string;
}

async function drain(session: Session, instances: readonly Marked[], request: DrainRequest): Promise<void> {
  const { undo, timeout, what, command } = request;
  const revision = await markDrained(session, instances, {
    isDrained: !undo,
    command: undo ? `${command} --undo` : command,
  });
  if (undo) {
    session.out.write(`no longer drained: ${what}\n`);
    return;
  }
  const progress = await awaitDrain(session, { instances, revision }, timeout);
  const { confirmed: count, missing } = progress;
  if (missing.length > 0) {
    const rest = 'the drain stays in force, and the same command waits again; restart what does not answer';
    throw new ExitError(
      exitCodes.error,
      `not confirmed by ${missing.join(', ')}: clients may still get ${what}; ${rest}`,
    );
  }
  const requests = openText(progress, 'requests');
  if (requests !== '') {
    const rest = 'the drain stays in force, and the same command waits again';
    throw new ExitError(exitCodes.error, `still in progress: ${requests}; ${rest}`);
  }
  const readers = count === 1 ? '1 DNS responder or proxy has' : `${count} DNS responders and proxies have`;
  session.out.write(`drained ${what}: ${readers} confirmed it\n`);
  const connections = openText(progress, 'connections');
  if (connections !== '') session.out.write(`still open: ${connections}\n`);
}
