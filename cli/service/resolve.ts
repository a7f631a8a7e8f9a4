// `service resolve`: prints host:port of each passing instance, one per line, for scripts. It asks
// the resolver that DNS and the proxy ask.

import { printableLine } from '../../common/printable-text.ts';
import { placeText } from '../../registry/records/instances/instance.ts';
import { routingPrefix } from '../../registry/records/routing/routing-keys.ts';
import { selectorOf } from '../../registry/resolve/name-selector.ts';
import { type Known, obstacleText, type Query, type Unavailable } from '../../registry/resolve/resolution.ts';
import { ExitError, exitCodes, RemoteError } from '../exit-error.ts';
import type { LocalAgent } from '../local-agent.ts';
import { readClientName, serviceHint } from '../reads/known-names.ts';
import { followAlias } from '../reads/routing-read.ts';
import { clientNameOf, oneNameOf, usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { withResolver } from '../sites/command-resolver.ts';
import { defineVerb, flag, type Invocation, textFlag } from '../verb.ts';
import { watchResolved } from './resolve-watch.ts';

export const serviceResolve = defineVerb({
  name: 'service resolve',
  usage: 'NAME [flags] [--watch [-- COMMAND ARGS…]]',
  summary: 'prints host:port of each available instance of a service',
  details: [
    'With --watch, a COMMAND runs at once and after each change, with the instances and their shares on standard input.',
    'It runs again if it fails, and never gets an empty list because the cluster is away.',
  ].join('\n'),
  options: {
    watch: flag('print the instances with their weights after each change, or run a command for them'),
    tag: textFlag('', 'TAG', 'only instances with this tag'),
    port: textFlag('', 'NAME', 'the port with this name instead of the default one; only instances that have it'),
    datacenter: textFlag('', 'NAME', 'the available instances of this datacenter, whatever zones and failover say'),
  },
  async run({ afterDashes, args, given, values, session }) {
    const flags = { datacenter: values.datacenter.toLowerCase(), portName: values.port, tag: values.tag };
    const command = (values.watch && afterDashes) || [];
    if (values.watch && afterDashes?.length === 0) throw usageError('no command after --');
    if (args.length - command.length > 1 && values.watch !== (afterDashes !== undefined)) {
      throw usageError(values.watch ? 'write -- before the command' : 'a command after -- needs --watch');
    }
    const text = oneNameOf(args.slice(0, args.length - command.length), 'service resolve');
    const name = values.watch ? clientNameOf(text, flags) : await readClientName(session, text, flags);
    if (name.isQuery)
      throw usageError(`"${text}" is a prepared query, which only DNS, the proxy and /v1/query execute`);
    if (values.watch) return watchResolved(session, { name, command, agent: await agentFor(session, given) });
    const [service, { datacenter, id, portName, tag }] = [await followAlias(session, name.service), name];
    const resolution = await resolve(session, { service, datacenter, selector: selectorOf(name) });
    if (resolution.kind === 'unavailable') {
      const Failure = resolution.obstacle.datacenter === undefined ? ExitError : RemoteError;
      throw new Failure(exitCodes.error, whyUnknown(resolution, service, datacenter));
    }
    const { tier } = resolution;
    if (resolution.kind === 'absent') {
      const wanted = [id && `id "${id}"`, tag && `tag "${tag}"`, portName && `a port named "${portName}"`].filter(
        Boolean,
      );
      const having = wanted.length === 0 ? '' : ` with ${wanted.join(' and ')}`;
      const isKnown = having !== '' && resolution.tiers[0]!.whole.size > 0;
      const hides = [...tier.selection.members()].some(({ instance }) => instance.isHidden);
      const outside = hides ? ' that its split does not hide' : '';
      const end =
        datacenter !== undefined && !tier.place.isHome
          ? ` in ${datacenter}`
          : isKnown
            ? ''
            : await serviceHint(session, service);
      throw new ExitError(exitCodes.error, `service "${service}" has no available instance${having}${outside}${end}`);
    }
    const addresses = tier.selection.serving.map(({ instance }) => placeText(instance));
    if (session.printer.format === 'json') session.out.write(`${JSON.stringify(addresses)}\n`);
    else session.out.write(addresses.map((address) => `${printableLine(address)}\n`).join(''));
    return 0;
  },
});

/** The agent answers for its own cluster and zone, so it is not asked if the user names others. */
async function agentFor(
  { agent, env, openAgent }: Session,
  given: Invocation['given'],
): Promise<LocalAgent | undefined> {
  const isElsewhere = ['endpoints', 'discovery-srv', 'zone'].some((name) => given.has(name));
  return agent ?? (env.CONSUL_HTTP_ADDR || !isElsewhere ? openAgent?.() : undefined);
}

/** Reports on stderr what could not be read on the way. */
function resolve(session: Session, query: Query): Promise<Known | Unavailable> {
  const { datacenter, service } = query;
  return withResolver(session, { service, namesDatacenter: datacenter !== undefined }, async (resolver) => {
    const resolution = await resolver.settle(query);
    for (const { key, problem } of resolver.status.catalog.unreadable()) {
      const isConcerned = key.startsWith(routingPrefix()) || key.split('/').includes(service);
      if (isConcerned) session.out.complain(`unreadable: ${key}: ${problem}`);
    }
    for (const [name, { problem }] of datacenter === undefined ? resolver.remotes : []) {
      if (problem !== undefined) session.out.complain(`Warning: cannot read ${name}: ${problem}`);
    }
    return resolution;
  });
}

function whyUnknown({ obstacle }: Unavailable, service: string, datacenter: string | undefined): string {
  if (obstacle.cause === 'unknown') return `there is no datacenter "${datacenter}"; see "rollcall datacenter list"`;
  if (datacenter !== undefined && obstacle.problem !== undefined)
    return `cannot read ${datacenter}: ${obstacle.problem}`;
  return `cannot tell whether "${service}" has a passing instance: ${obstacleText(obstacle)}`;
}
