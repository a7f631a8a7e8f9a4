// `service history`: what happened to the instances of a service, or to everything in the registry,
// when, why and by whom.

import { selectEntries } from '../../registry/journal/journal-queries.ts';
import { everyService } from '../../registry/records/routing/routing-keys.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { timeText } from '../format/wall-time.ts';
import { journalStart, readJournal } from '../reads/journal-read.ts';
import { similarServices } from '../reads/known-names.ts';
import { usageError } from '../service-arguments.ts';
import { printService } from '../service-output.ts';
import { defineVerb, textFlag } from '../verb.ts';
import { entryHeader, entryRow } from './entry-text.ts';
import { pastMoment } from './past-moment.ts';

export const serviceHistory = defineVerb({
  name: 'service history',
  usage: '[NAME [INSTANCE]] [flags]',
  summary: 'shows what happened to a service, or to all services, nodes and members',
  options: {
    since: textFlag('24h', 'TIME', 'the first moment to show: 2h, 7d, 14:05, or 2026-03-01T12:00:00Z'),
    until: textFlag('', 'TIME', 'the last moment to show (default: now)'),
    node: textFlag('', 'NAME', 'only what happened on this node'),
  },
  async run({ args: [service, name, ...more], values, session }) {
    if (more.length > 0) throw usageError('service history needs at most two arguments, a service and an instance');
    const nowMs = session.clock.wallMs();
    const sinceMs = pastMoment('--since', values.since, nowMs);
    // The clock of the writer may be ahead of this one.
    const untilMs = values.until === '' ? undefined : pastMoment('--until', values.until, nowMs);
    const all = await readJournal(session, sinceMs);
    const entries = selectEntries(all, { service, name, sinceMs, untilMs, node: values.node || undefined });
    const startMs = await journalStart(session);
    if (entries.length === 0 && session.printer.format !== 'json') {
      const start = startMs === undefined ? 'the journal is empty' : `the journal begins at ${timeText(startMs)}`;
      const isKnown = service === undefined || all.some((entry) => entry.service === service);
      const hint = isKnown ? '' : await similarServices(session, service);
      throw new ExitError(exitCodes.error, `nothing happened since ${timeText(sinceMs)}; ${start}${hint}`);
    }
    // The rules of `*` also match a name with a typo.
    const isForAll = entries.length > 0 && entries.every((entry) => entry.service === everyService);
    if (isForAll && service !== undefined && service !== everyService) {
      session.out.complain(`nothing happened to ${service} itself${await similarServices(session, service)}`);
    }
    if (startMs !== undefined && startMs > sinceMs) {
      session.out.complain(`the journal begins at ${timeText(startMs)}: what happened before that is not known`);
    }
    printService(session, {
      header: entryHeader,
      rows: entries.map((entry) => entryRow(entry)),
      json: entries,
    });
    return 0;
  },
});
