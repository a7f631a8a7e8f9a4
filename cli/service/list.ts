// `service list`: all services with the number of passing instances and the worst problem, now or
// at a time that the journal covers.

import { goneForMs } from '../../registry/journal/explanation.ts';
import { rowsAt } from '../../registry/overview/past.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { timeText } from '../format/wall-time.ts';
import { readAllLayouts } from '../reads/all-layouts.ts';
import { type Health, readHealth } from '../reads/health-read.ts';
import { journalStart, readJournal } from '../reads/journal-read.ts';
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
  const { instances, unreadable } = await readAllLayouts(session);
  const startMs = await journalStart(session);
  if (startMs === undefined || startMs > atMs) {
    const start = startMs === undefined ? 'it is empty' : `it begins at ${timeText(startMs)}`;
    throw new ExitError(exitCodes.error, `the journal does not cover ${timeText(atMs)}: ${start}`);
  }
  const entries = await readJournal(session, atMs - goneForMs);
  const present = instances.map(({ instance }) => instance);
  return { services: rowsAt(entries, present, atMs).map((row) => judgedRow(row)), unreadable };
}
