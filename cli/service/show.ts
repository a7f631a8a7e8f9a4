// `service show`: all instances of one service with all their details, including unreadable ones.

import type { Instance } from '../../registry/records/instances/instance.ts';
import { placeText } from '../../registry/records/instances/instance.ts';
import { portTexts, protocolOf } from '../../registry/records/instances/named-ports.ts';
import { problemOf, verdictOf } from '../../registry/records/instances/verdict.ts';
import { reportedKey } from '../../registry/records/reports/proxy-reports.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { hex16 } from '../format/go-number.ts';
import { timeText } from '../format/wall-time.ts';
import { readAllLayouts } from '../reads/all-layouts.ts';
import { serviceHint } from '../reads/known-names.ts';
import { followAlias } from '../reads/routing-read.ts';
import { troubleText } from '../reads/trouble-text.ts';
import { readTroubles } from '../reads/usage-read.ts';
import { serviceNameOf } from '../service-arguments.ts';
import { printService } from '../service-output.ts';
import { defineVerb, noOptions } from '../verb.ts';

/** `critical (unchecked)`: it was never checked, so it has not failed. */
function statusText({ status, hold }: Instance, isUnchecked: boolean): string {
  const note = isUnchecked ? ' (unchecked)' : hold === undefined ? '' : ' (held)';
  return `${status}${note}`;
}

export const serviceShow = defineVerb({
  name: 'service show',
  usage: 'NAME [flags]',
  summary: 'shows the instances of a service, including unreadable ones',
  options: noOptions,
  async run({ args, session }) {
    const service = await followAlias(session, serviceNameOf(args, 'service show'));
    const { instances, unreadable } = await readAllLayouts(session, service);
    if (instances.length === 0 && unreadable.length === 0) {
      throw new ExitError(
        exitCodes.error,
        `service "${service}" has no instances${await serviceHint(session, service)}`,
      );
    }
    const troubles = await readTroubles(
      session,
      instances.map(({ instance }) => instance),
      { isLocal: true },
    );
    const errors = new Map(troubles.map((trouble) => [reportedKey(trouble), troubleText(trouble)]));
    // Scripts read the columns of other services.
    const hasPorts = instances.some(({ instance }) => instance.ports !== undefined);
    const ifPorts = (cell: string): readonly string[] => (hasPorts ? [cell] : []);
    const readable = instances.map(({ instance, lease, isUnchecked }) => [
      instance.id,
      placeText(instance),
      statusText(instance, isUnchecked),
      timeText(instance.since),
      instance.tags.join(',') || '-',
      instance.node || '-',
      lease === 0n ? '-' : hex16(lease),
      ...ifPorts(portTexts(instance).join(',') || '-'),
      problemOf(verdictOf(instance, { leaseId: lease, isUnchecked })) ?? errors.get(reportedKey(instance)) ?? '-',
    ]);
    const broken = unreadable.map(({ key, problem }) => [
      key,
      '-',
      'unreadable',
      '-',
      '-',
      '-',
      '-',
      ...ifPorts('-'),
      problem,
    ]);
    printService(session, {
      header: ['ID', 'ADDRESS', 'STATUS', 'SINCE', 'TAGS', 'NODE', 'LEASE', ...ifPorts('PORTS'), 'PROBLEM'],
      rows: [...readable, ...broken],
      json: {
        service,
        instances: instances.map(({ key, instance, lease }) => ({
          key,
          ...instance,
          protocol: protocolOf(instance),
          ...(lease === 0n ? {} : { lease: hex16(lease) }),
        })),
        unreadable,
      },
    });
    return 0;
  },
});
