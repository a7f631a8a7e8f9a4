// Every exception that the invariants of the HTTP API make, with the share that it may excuse.

import { excusesFor } from '../../excuse-counts.ts';
import { apiRules } from './rules.ts';

export const overlapExcuses = excusesFor(apiRules.exclusive, {
  frozen: { reason: 'a frozen host cannot tell its client that it has lost the lock', shareMax: 0.05, of: 'runs' },
  blindRestart: {
    reason: 'requests wait at the kept port of a host that restarts while it is cut off, which uses up the lock delay',
    shareMax: 0.05,
    of: 'runs',
  },
  deletedKey: {
    reason: 'as in Consul, deleting a key begins no lock delay for the session that holds it',
    shareMax: 0.05,
    of: 'runs',
  },
  endedWithoutDelay: { reason: 'somebody has ended a session that has no lock delay', shareMax: 0.12, of: 'runs' },
  unrenewed: {
    reason: 'a session without a lock delay has expired while its host had a leader',
    shareMax: 0.05,
    of: 'runs',
  },
});

export const noticeExcuses = excusesFor(apiRules.learns, {
  frozen: { reason: 'the time counts from when its host runs again', shareMax: 0.05, of: 'runs' },
  blindRestart: { reason: 'the time counts from the restart of its cut-off host', shareMax: 0.05, of: 'runs' },
});

export const stopExcuses = excusesFor(apiRules.steady, {
  endedOnPurpose: { reason: 'somebody has ended its session, or deleted its key', shareMax: 0.16, of: 'checks' },
  troubled: { reason: 'its host or a majority was disturbed shortly before', shareMax: 0.45, of: 'checks' },
});

export const sessionExcuses = excusesFor(apiRules.checks, {
  forgotten: { reason: 'an agent that restarts may forget the latest status of a check', shareMax: 0.15, of: 'runs' },
});

export const waitExcuses = excusesFor(apiRules.waits, {
  frozenOrRestarted: { reason: 'the process has not run for the whole time', shareMax: 0.05, of: 'runs' },
});

export const failureExcuses = excusesFor(apiRules.answers, {
  disturbed: {
    reason: 'the host or a member was disturbed during the request, or shortly before',
    shareMax: 0.4,
    of: 'checks',
  },
});

export const outageExcuses = excusesFor(apiRules.available, {
  newOrFrozen: {
    reason: 'the process is frozen or gone, or has not answered this path before',
    shareMax: 0.25,
    of: 'checks',
  },
});
