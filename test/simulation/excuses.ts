// Every exception that the invariants of the core make, with the share that it may excuse.

import { excusesFor } from './excuse-counts.ts';

export const stateExcuses = excusesFor('the state at each index is that of the model', {
  midEntry: {
    reason: 'a member between two steps of an entry or of a snapshot has no state to compare',
    shareMax: 0.008,
    of: 'checks',
  },
});

export const commitExcuses = excusesFor('what is committed is durable on a majority', {
  uncounted: {
    reason: 'the leader or its voters have just changed, or the entry is of an earlier term',
    shareMax: 0.05,
    of: 'runs',
  },
});

export const logExcuses = excusesFor('a restarted member has what it has acknowledged', {
  laterTerm: { reason: 'the leader of a later term may have replaced the end of its log', shareMax: 0.05, of: 'runs' },
});

export const previousValueExcuses = excusesFor('an event has its previous value', {
  compacted: { reason: 'that value may have been compacted', shareMax: 0.1, of: 'checks' },
});

export const errorExcuses = excusesFor('a call ends with an answer or an error of the table', {
  proxyTransport: { reason: 'a proxy passes on that it has lost its member', shareMax: 0.5, of: 'checks' },
});

export const modestExcuses = excusesFor('a modest client is served', {
  faults: { reason: 'the world has other faults than greedy clients', shareMax: 0.6, of: 'checks' },
});
