// `service list`: all services with the number of passing instances and the worst problem, now or
// at a time that the journal covers.

import { registryAt } from '../../registry/overview/past.ts';
import { failedTtlSeconds } from '../../registry/records/leases/failed-records.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { timeText } from '../format/wall-time.ts';
import { withOtherLayouts } from '../reads/all-layouts.ts';
import { type Health, healthExtras, readHealth } from '../reads/health-read.ts';
import { journalStart, readJournal } from '../reads/journal-read.ts';
import { readRegistry } from '../reads/registry-read.ts';
import { judgedRow } from '../reads/service-rows.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { defineVerb, textFlag } from '../verb.ts';
import { pastMoment } from './past-moment.ts';

export const serviceList = defineVerb({
  name: 'service list',
  usage: '[flags]',
  summary: 'lists the services with their numbers of available instances, and their problems',
  options: { at: textFlag('', 'TIME', 'the services as they were at 14:05, at 2026-03-01T12:00:00Z, or 2h ago') },
  async run({ values, session }) {
    const atMs = values.at === '' ? undefined : pastMoment('--at', values.at, session.clock.wallMs());
    const { services, unreadable } =
      atMs === undefined ? await readHealth(session, { isLocal: true }) : await pastHealth(session, atMs);
    const list = services
      .map(({ condition: _, note: __, ...summary }) => summary)
      .sort((a, b) => (a.service < b.service ? -1 : 1));
    printService(session, {
      header: ['SERVICE', 'AVAILABLE', 'TOTAL', 'PROBLEM'],
      rows: list.map(({ service, passing, total, problem = '-' }) => [
        service,
        String(passing),
        String(total),
        problem,
      ]),
      json: list,
    });
    for (const { key, problem } of unreadable) session.out.complain(`unreadable: ${key}: ${problem}`);
    return 0;
  },
});

async function pastHealth(session: Session, atMs: number): Promise<Pick<Health, 'services' | 'unreadable'>> {
  const own = await readRegistry(session, undefined, healthExtras(session));
  const { unreadable } = await withOtherLayouts(session, own);
  const startMs = await journalStart(session);
  if (startMs === undefined || startMs > atMs) {
    const start = startMs === undefined ? 'it is empty' : `it begins at ${timeText(startMs)}`;
    throw new ExitError(exitCodes.error, `the journal does not cover ${timeText(atMs)}: ${start}`);
  }
  const entries = await readJournal(session, atMs - failedTtlSeconds * 1_000);
  return { services: registryAt(own.catalog, entries, atMs).services.map(({ row }) => judgedRow(row)), unreadable };
}
