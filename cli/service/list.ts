// `service list`: all services with the number of passing instances and the worst problem, now or
// at a time that the journal covers.

import { goneForMs } from '../../registry/journal/explanation.ts';
import { rowsAt } from '../../registry/overview/past.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { timeText } from '../format/wall-time.ts';
import type { ListedInstance } from '../reads/registry-read.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { readRoutingIfAllowed } from '../sites/routing-read.ts';
import { defineVerb, textFlag } from '../verb.ts';
import { readAllLayouts } from './all-layouts.ts';
import { journalStart, readJournal, readJournalIfPossible } from './journal-read.ts';
import { pastMoment } from './past-moment.ts';
import { type JudgedService, judgedRow, judgedServices, type ServiceSummary } from './service-rows.ts';
import { readTroubles, withTroubles } from './usage-read.ts';

export const serviceList = defineVerb({
  name: 'service list',
  usage: '[flags]',
  summary: 'lists the services with their numbers of available instances, and their problems',
  options: { at: textFlag('', 'TIME', 'the services as they were at 14:05, at 2026-03-01T12:00:00Z, or 2h ago') },
  async run({ values, session }) {
    const atMs = values.at === '' ? undefined : pastMoment('--at', values.at, session.clock.wallMs());
    const { instances, unreadable } = await readAllLayouts(session);
    const list =
      atMs === undefined ? await presentSummaries(session, instances) : await pastSummaries(session, instances, atMs);
    printService(session, {
      header: ['SERVICE', session.words('PASSING'), 'TOTAL', 'PROBLEM'],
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

async function presentSummaries(session: Session, listed: readonly ListedInstance[]): Promise<ServiceSummary[]> {
  const nowMs = session.clock.wallMs();
  const entries = await readJournalIfPossible(session, nowMs - goneForMs);
  const instances = listed.map(({ instance }) => instance);
  const troubles = await readTroubles(session, instances, { isLocal: true });
  const { rules } = (await readRoutingIfAllowed(session)).table;
  return summariesOf(withTroubles(judgedServices(listed, entries, nowMs, session.words, rules), troubles));
}

/** As on the dashboard. Throws an ExitError if the journal does not reach back to that time. */
async function pastSummaries(
  session: Session,
  listed: readonly ListedInstance[],
  atMs: number,
): Promise<ServiceSummary[]> {
  const startMs = await journalStart(session);
  if (startMs === undefined || startMs > atMs) {
    const start = startMs === undefined ? 'it is empty' : `it begins at ${timeText(startMs)}`;
    throw new ExitError(exitCodes.error, `the journal does not cover ${timeText(atMs)}: ${start}`);
  }
  const entries = await readJournal(session, atMs - goneForMs);
  const present = listed.map(({ instance }) => instance);
  return summariesOf(rowsAt(entries, present, atMs).map((row) => judgedRow(row, session.words)));
}

function summariesOf(services: readonly JudgedService[]): ServiceSummary[] {
  return services
    .map(({ condition: _, note: __, ...summary }) => summary)
    .sort((a, b) => (a.service < b.service ? -1 : 1));
}
