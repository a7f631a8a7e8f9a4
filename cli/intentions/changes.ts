// `intention allow`, `revoke`, `mode` and `remove`: the commands that change who may call a service.

import { intentionModes } from '../../registry/records/intentions/intention.ts';
import { entriesOf } from '../../registry/records/intentions/intention-change.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { failure } from '../exit-error.ts';
import { listed } from '../format/columns.ts';
import { warnOfAlias } from '../reads/routing-read.ts';
import { usageError } from '../service-arguments.ts';
import { defineVerb, durationFlag, flag } from '../verb.ts';
import { confirmChange } from './confirmation.ts';
import { enforce } from './enforce.ts';
import { obstacleNotes, stillPassingNotes, unfilteredNotes } from './entry-notes.ts';
import { checkCaller, entryAndService, requireJoining, requireService, serviceOf } from './input-checks.ts';
import { changeIntention, noIntention, readIntention, removeIntention, withRightsAdvice } from './intention-record.ts';

const timeout = durationFlag('10s', 'how long to wait for the hosts to confirm');
const waiting = 'Exits with 1 if a host does not confirm the change in time; the change is stored nevertheless.';

export const intentionAllow = defineVerb({
  name: 'intention allow',
  usage: 'CALLER|NETWORK SERVICE [flags]',
  summary: 'lets a caller or a network call a service',
  details: [
    'The first entry creates the intention in the mode log, which refuses nobody. Hosts declare callers with --callers,',
    "and containers with SERVICE_NAME. The network 127.0.0.1 admits all programs on the instances' own machines.",
    waiting,
  ].join('\n'),
  options: { force: flag('accept a caller or a service that does not exist yet'), timeout },
  run({ args, session, values }) {
    const [{ list, text }, service] = entryAndService(args, 'intention allow');
    return withRightsAdvice(async () => {
      await requireJoining(session);
      await warnOfAlias(session, service);
      if (!values.force) await requireService(session, service);
      const isListed = entriesOf(await readIntention(session, service)).includes(text);
      if (list === 'callers') await checkCaller(session, text, values.force || isListed);
      const change = await changeIntention(session, { service }, (current) => ({
        [list]: [...new Set([...(current?.[list] ?? []), text])],
      }));
      await confirmChange(session, { service, change, timeoutMs: values.timeout }, (records) => [
        ...unfilteredNotes(text, records),
        ...obstacleNotes([text], records),
      ]);
      if (change.before === undefined)
        session.out.complain(
          `Note: the mode log refuses nobody; "rollcall intention show ${service}" lists who would be refused`,
        );
      return 0;
    }, service);
  },
});

export const intentionRevoke = defineVerb({
  name: 'intention revoke',
  usage: 'CALLER|NETWORK SERVICE [flags]',
  summary: 'takes a caller or a network off the list of a service, and ends its connections',
  details: `Without its last entry, an intention admits nobody.\n${waiting}`,
  options: { timeout },
  run({ args, session, values }) {
    const [entry, service] = entryAndService(args, 'intention revoke');
    const { list, text } = entry;
    return withRightsAdvice(async () => {
      await requireJoining(session);
      await warnOfAlias(session, service);
      const change = await changeIntention(session, { service }, (current) => {
        if (current === undefined) throw noIntention(service);
        if (current[list].includes(text)) return { [list]: current[list].filter((other) => other !== text) };
        throw failure(
          `the intention of ${service} does not list ${text}; it lists ${listed(entriesOf(current)) || 'nobody'}`,
        );
      });
      return confirmChange(session, { service, change, timeoutMs: values.timeout }, (records, intention) => [
        ...stillPassingNotes(entry, records, intention),
        ...(intention.mode === 'log' ? [`${service} is in the mode log, which refuses nobody`] : []),
      ]);
    }, service);
  },
});

export const intentionMode = defineVerb({
  name: 'intention mode',
  usage: 'SERVICE log|enforce [flags]',
  summary: 'says whether callers that are not allowed are only reported, or refused',
  details: `The mode enforce is refused while an instance has no guard, or if it would cut a caller of the last day.\nIt then tries the instances that must refuse this machine, and exits with 1 if one does not, unless it is forced.\n${waiting}`,
  options: { force: flag('enforce without the checks; with log, accept a service that does not exist yet'), timeout },
  run({ args, session, values }) {
    if (args.length !== 2) throw usageError('intention mode needs two arguments: the service, and then log or enforce');
    const [service, mode] = [
      serviceOf(args.slice(0, 1), 'intention mode'),
      intentionModes.find((it) => it === args[1]),
    ];
    if (mode === undefined)
      throw usageError(`${quoted(args[1]!)} is not a mode: expected ${intentionModes.join(' or ')}`);
    const wait = { service, timeoutMs: values.timeout };
    return withRightsAdvice(async () => {
      await requireJoining(session);
      await warnOfAlias(session, service);
      if (mode === 'enforce') return enforce(session, wait, values.force);
      if (!values.force) await requireService(session, service);
      return confirmChange(session, { ...wait, change: await changeIntention(session, { service }, () => ({ mode })) });
    }, service);
  },
});

export const intentionRemove = defineVerb({
  name: 'intention remove',
  usage: 'SERVICE [flags]',
  summary: 'removes the intention of a service, so that everybody can call it',
  details: waiting,
  options: { force: flag('also remove an intention that is enforced or unreadable'), timeout },
  run({ args, session, values }) {
    const service = serviceOf(args, 'intention remove');
    return withRightsAdvice(async () => {
      const change = await removeIntention(session, { service, isForced: values.force });
      return confirmChange(session, { service, change, timeoutMs: values.timeout });
    }, service);
  },
});
