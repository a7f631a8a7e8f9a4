// Every exception that the invariants of the edge and of two sites make, with the share that it may excuse.

import { excusesFor } from '../excuse-counts.ts';
import { rules } from './rules.ts';

export const gapExcuses = excusesFor(rules.live, {
  notYetDue: {
    reason: 'the deadline has not passed since the instance began to work, or since the last disturbance',
    shareMax: 0.03,
    of: 'checks',
  },
  notHeld: { reason: 'its lease has expired, and the rule for holds drops it', shareMax: 0.15, of: 'runs' },
  replaced: { reason: 'other instances have taken the place of a held one', shareMax: 0.08, of: 'runs' },
  missedExpiry: { reason: 'a compaction has hidden its expiry from the keeper', shareMax: 0.05, of: 'runs' },
  missedReport: {
    reason: 'its agent was away for the TTL of its check, and waits for a new report',
    shareMax: 0.05,
    of: 'runs',
  },
  checksForgotten: { reason: 'its agent has lost the states of its checks', shareMax: 0.05, of: 'runs' },
  restored: { reason: 'the backup may lack it', shareMax: 0.05, of: 'runs' },
  undecided: {
    reason: 'a process that starts before the keeper decides cannot know the instance',
    shareMax: 0.05,
    of: 'runs',
  },
  markAhead: { reason: 'the reader has the mark of a new drain before the observer has', shareMax: 0.08, of: 'runs' },
});

export const sourcedGapExcuses = excusesFor('a live process of another system has no gap', {
  notYetDue: {
    reason: 'the deadline has not passed since the process began to work, or since the last disturbance',
    shareMax: 0.01,
    of: 'checks',
  },
  moverTroubled: {
    reason: 'a host that fails takes its instance out, until the bridge has imported the twin',
    shareMax: 0.05,
    of: 'runs',
  },
  restored: { reason: 'the backup may lack it', shareMax: 0.08, of: 'runs' },
  markAhead: { reason: 'the reader has the mark of a new drain before the observer has', shareMax: 0.05, of: 'runs' },
});

export const staleExcuses = excusesFor('no answer has an instance that is deregistered, dead or in maintenance', {
  notYetDue: {
    reason: 'the deadline has not passed since the change, or since the last disturbance',
    shareMax: 0.04,
    of: 'checks',
  },
  restored: { reason: 'the backup may have it as it was', shareMax: 0.15, of: 'runs' },
});

export const errorExcuses = excusesFor(rules.answers, {
  undecided: {
    reason: 'a reader that has read the registry before the keeper decided waits for that decision',
    shareMax: 0.15,
    of: 'runs',
  },
  keeperBehind: {
    reason: 'a keeper that was away during a compaction must catch up first',
    shareMax: 0.05,
    of: 'runs',
  },
  noCopy: {
    reason: 'the reader is disturbed, and its saved copy is partial, missing or damaged',
    shareMax: 0.45,
    of: 'runs',
  },
});

export const registrationExcuses = excusesFor(rules.kept, {
  overruled: {
    reason: 'only the registry remembers a removal, and the agent has not read it yet',
    shareMax: 0.05,
    of: 'runs',
  },
  uncertain: {
    reason: 'a request has no answer, or the disk has failed, so several definitions are possible',
    shareMax: 0.14,
    of: 'checks',
  },
});

export const failedHostExcuses = excusesFor(rules.failed, {
  missedExpiry: { reason: 'a compaction has hidden the expiry from the keeper', shareMax: 0.2, of: 'runs' },
});

export const consulDrainExcuses = excusesFor(rules.drainedEverywhere, {
  unseen: { reason: 'the bridge cannot have seen what has just happened in Consul', shareMax: 0.05, of: 'runs' },
});

export const aclExcuses = excusesFor(rules.closed, {
  nothingLeft: {
    reason: 'without any key, a default token or a saved copy, nothing shows that ACLs were on',
    shareMax: 0.05,
    of: 'runs',
  },
});

export const lastRulesExcuses = excusesFor(rules.lastRules, {
  nothingLeft: {
    reason: 'the record is corrupt, and this process had only a broken disk to read the rules from',
    shareMax: 0.05,
    of: 'runs',
  },
});

export const idleExcuses = excusesFor(rules.idle, {
  journalNote: {
    reason: 'up to five minutes after the last change, the journal notes once how far it has read',
    shareMax: 0.05,
    of: 'runs',
  },
});

export const failbackExcuses = excusesFor('clients go back only to a site that has recovered for a while', {
  firstRead: { reason: 'a site that this process has not read yet has not failed', shareMax: 0.05, of: 'runs' },
});
