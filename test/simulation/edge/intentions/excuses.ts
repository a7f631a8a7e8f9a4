// Every exception that the invariants of intentions make, with the share that it may excuse.
// The section "Limits" of network/intentions/DESIGN.md describes them for users.

import { excusesFor } from '../../excuse-counts.ts';
import { intentionRules } from './rules.ts';

export const entryExcuses = excusesFor(intentionRules.denies, {
  restored: { reason: 'a backup has older intentions and records', shareMax: 0.05, of: 'runs' },
  olderPlan: { reason: 'a machine has rebooted while its guard could not save', shareMax: 0.05, of: 'runs' },
  forgetfulProxy: {
    reason: 'the host of the proxy has started with older knowledge or none',
    shareMax: 0.05,
    of: 'runs',
  },
  unreported: { reason: 'the instance does not report its guard', shareMax: 0.22, of: 'checks' },
  formerCaller: {
    reason: 'the program was a caller until recently, and a host may not have applied the change',
    shareMax: 0.005,
    of: 'checks',
  },
  laterContainer: {
    reason: 'the container has started on a machine that was a caller as a whole until recently',
    shareMax: 0.05,
    of: 'runs',
  },
});

export const refusalExcuses = excusesFor('an allowed caller gets in, and is not refused again', {
  restored: { reason: 'a backup has older intentions and records', shareMax: 0.2, of: 'runs' },
  olderPlan: { reason: 'a machine has rebooted while its guard could not save', shareMax: 0.05, of: 'runs' },
  forgetfulProxy: {
    reason: 'the host of the proxy has started with older knowledge or none',
    shareMax: 0.2,
    of: 'runs',
  },
  unknownKernel: { reason: 'a host that cannot ask its guard withdraws its records', shareMax: 0.2, of: 'runs' },
  swappedCaller: {
    reason: 'a new caller has got in on a ground that its machine was about to lose',
    shareMax: 0.005,
    of: 'checks',
  },
  earlyEntry: {
    reason: 'a new caller has got in through a port that was not guarded yet, or a proxy that had not saved it',
    shareMax: 0.02,
    of: 'checks',
  },
  notYetDue: {
    reason: 'the deadline has not passed since it was allowed, or since the last disturbance',
    shareMax: 0.07,
    of: 'checks',
  },
});
