// `service drain` and `node drain`: take instances out of the answers without stopping them, and
// return when nobody gets them any more, and the requests of proxies there are over.

import { ExitError, exitCodes } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag } from '../verb.ts';
import { usageError } from './arguments.ts';
import { type Marked, markDrained } from './drain-marks.ts';
import { awaitDrain, openText } from './drain-wait.ts';
import { findInstance } from './find-instance.ts';
import { readRegistry } from './registry-read.ts';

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
  'It lasts until --undo, or until the instance is deregistered.';

export const serviceDrain = defineVerb({
  name: 'service drain',
  usage: 'NAME ID [flags]',
  summary: 'takes an instance out of the answers, and waits until no client gets it',
  details,
  options,
  async run({ args, values, session }) {
    const [service, id, ...more] = args;
    if (!service || !id || more.length > 0) {
      throw usageError('service drain needs two arguments, the name of the service and the id of the instance');
    }
    const { slot } = await findInstance(session, service, id);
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
  summary: 'takes all instances on a node out of the answers, and waits until no client gets them',
  details,
  options,
  async run({ args, values, session }) {
    const [node, ...more] = args;
    if (!node || more.length > 0) throw usageError('node drain needs one argument, the name of the node');
    const { instances } = await readRegistry(session);
    const own = instances.filter(({ instance }) => instance.node === node).map(({ instance }) => instance);
    if (own.length === 0) throw new ExitError(exitCodes.error, `node "${node}" has no instances`);
    const what = `${own.length} ${own.length === 1 ? 'instance' : 'instances'} on ${node}`;
    await drain(session, own, { ...values, what, command: 'rollcall node drain' });
    return 0;
  },
});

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
