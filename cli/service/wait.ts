// `service wait`: returns when a service has enough instances in the answers, for deploy scripts.

import { isLasting } from '../../common/client/stream-errors.ts';
import { printableLine } from '../../common/printable-text.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { type Instance, isServing, placeText } from '../../registry/records/instances/instance.ts';
import { portViews } from '../../registry/records/instances/port-views.ts';
import { problemOf, verdictOf } from '../../registry/records/instances/verdict.ts';
import { dnsLabel, instanceLabel } from '../../registry/records/names/dns-label.ts';
import type { ServiceName } from '../../registry/records/names/service-name.ts';
import { unaliased } from '../../registry/records/routing/service-alias.ts';
import { ExitError, exitCodes, ifAllowed } from '../exit-error.ts';
import { readShutOutHosts, type ShutOutHosts, shutOutText } from '../reads/admission-read.ts';
import { readAllLayouts } from '../reads/all-layouts.ts';
import { readClientName, readSpelling, serviceHint } from '../reads/known-names.ts';
import { readAliases } from '../reads/routing-read.ts';
import { usageError, wrongUsage } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, durationFlag, textFlag } from '../verb.ts';

const section = 'Flags';
/** The pause between two reads doubles from the first to the second. */
const pauseMs = { min: 50, max: 500 } as const;
/** How often an absent service is sought under other spellings. */
const searchMs = 3_000;
const problemsShownMax = 5;

export const serviceWait = defineVerb({
  name: 'service wait',
  usage: 'NAME [ID] [flags]',
  summary: 'waits until instances of a service are available',
  details: 'Prints the instances, and exits with 0. After --timeout, it says what they lack, and exits with 1.',
  options: {
    count: { kind: 'integer', default: 1, min: 1, max: 1_000_000, section, help: 'how many must be available' },
    tag: textFlag('', 'TAG', 'only instances with this tag'),
    timeout: durationFlag('1m', 'how long to wait', { minMs: 0, maxMs: 86_400_000 }),
  },
  async run({ args, values: { count, timeout, ...flags }, session }) {
    const [text, given, ...more] = args;
    if (!text || given === '' || more.length > 0) {
      throw usageError('service wait needs the name of a service, and optionally the id of an instance');
    }
    const readName = (): Promise<ServiceName> => readClientName(session, text, { id: given ?? '', tag: flags.tag });
    const { answered, instances, name, shutOut } = await awaited(session, { readName, count, timeoutMs: timeout });
    const { id, service, tag = '' } = name;
    if (answered.length >= count) {
      const lines = answered.map(
        (each) => `${printableLine(`available ${service}/${each.id} at ${placeText(each)}`)}\n`,
      );
      session.out.write(
        session.printer.format === 'json' ? `${JSON.stringify(answered.map(placeText))}\n` : lines.join(''),
      );
      return 0;
    }
    const what = `${service}${id === undefined ? '' : `/${id}`}${tag === '' ? '' : ` with tag "${tag}"`}`;
    const problemAt = (instance: Instance): string =>
      isServing(instance) && !instance.hold
        ? shutOutText(shutOut(instance))
        : (problemOf(verdictOf(instance)) ?? instance.status);
    const problems = instances
      .filter((instance) => !answered.includes(instance))
      .slice(0, problemsShownMax)
      .map((instance) => printableLine(`; ${instance.id}: ${problemAt(instance)}`));
    const why =
      instances.length > 0
        ? problems.join('')
        : `; none is registered${id || tag ? '' : await serviceHint(session, service)}`;
    throw new ExitError(
      exitCodes.error,
      `${what}: ${answered.length} of ${count} available after ${formatDuration(timeout)}${why}`,
    );
  },
});

interface Wish {
  /** A service with dots in its name may be registered meanwhile. */
  readonly readName: () => Promise<ServiceName>;
  readonly count: number;
  readonly timeoutMs: number;
}

interface Found {
  readonly name: ServiceName;
  readonly instances: readonly Instance[];
  /** Those that serve, and admit all their callers. A held one is only presumed to serve, and may be an old one. */
  readonly answered: readonly Instance[];
  readonly shutOut: ShutOutHosts;
}

/** The wanted instances, as soon as enough of them are answered, or when the time is up. */
async function awaited(session: Session, { readName, count, timeoutMs }: Wish): Promise<Found> {
  const { clock } = session;
  const endMs = clock.monotonicMs() + timeoutMs;
  let searchedMs = Number.NEGATIVE_INFINITY;
  const spellings = new Map<string, string>();
  for (let pause: number = pauseMs.min; ; pause = Math.min(2 * pause, pauseMs.max)) {
    try {
      const name = await readName();
      if (name.datacenter || name.isQuery) throw usageError('service wait takes no datacenter and no prepared query');
      const asked = unaliased(await readAliases(session), name.service);
      const service = spellings.get(asked) ?? asked;
      const all = (await readAllLayouts(session, service)).instances.map(({ instance }) => instance);
      if (all.length === 0 && clock.monotonicMs() >= searchedMs + searchMs) {
        spellings.set(asked, (await ifAllowed(readSpelling(session, asked))) ?? asked);
        searchedMs = clock.monotonicMs();
        if (spellings.get(asked) !== service) continue;
      }
      const instances = all.filter((instance) => isNamed(instance, name));
      const isGuarded = instances.some((instance) => instance.isGuarded);
      const shutOut: ShutOutHosts = isGuarded ? await readShutOutHosts(session, service) : () => [];
      const answered = instances.filter((it) => isServing(it) && !it.hold && shutOut(it).length === 0);
      if (answered.length >= count || clock.monotonicMs() >= endMs) return { name, instances, answered, shutOut };
    } catch (error) {
      if (error instanceof ExitError && error.exitCode === wrongUsage && !error.cause) throw error;
      // The cluster may be restarting or electing a leader, which a deploy must survive.
      if (isLasting((error as Error).cause as Error | undefined) || clock.monotonicMs() >= endMs) throw error;
    }
    const leftMs = Math.max(0, endMs - clock.monotonicMs());
    await sleep(clock, Math.min(pause, leftMs));
  }
}

function isNamed(instance: Instance, { id, portName, tag }: ServiceName): boolean {
  return (
    (id === undefined || [instance.id, instance.slot, instanceLabel(instance)].includes(id)) &&
    (tag === undefined || instance.tags.some((each) => dnsLabel(each) === dnsLabel(tag))) &&
    (portName === undefined || portViews(instance).has(dnsLabel(portName)))
  );
}
