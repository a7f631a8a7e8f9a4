// Every exception that the invariants of joining make, with the share that it may excuse.

import { excusesFor } from '../excuse-counts.ts';

export const lockOutExcuses = excusesFor('a host has access', {
  nothingToShow: { reason: 'it has neither a certificate nor a token', shareMax: 0.05, of: 'runs' },
  coresGone: { reason: 'all core nodes that it or its token knows are gone', shareMax: 0.08, of: 'runs' },
  noWay: { reason: 'nobody has told it the way through the balancer', shareMax: 0.05, of: 'runs' },
  nameTaken: { reason: 'another machine has its name, or has had it', shareMax: 0.35, of: 'runs' },
  toldOfRemoval: {
    reason: 'it was told of its removal, and asks again only at its next start',
    shareMax: 0.08,
    of: 'runs',
  },
  nameLost: { reason: 'it has lost its name, and no token admits it', shareMax: 0.35, of: 'runs' },
  onlyKey: { reason: 'it has only a key, and no token admits it', shareMax: 0.05, of: 'runs' },
  copy: { reason: 'it is a copy, or was renamed as its copy was, and no token admits it', shareMax: 0.25, of: 'runs' },
});

export const majorityExcuses = excusesFor('a majority is enough for every host', {
  noSpare: {
    reason: 'a command is running, or the core does not have three voters, so none is stopped',
    shareMax: 0.65,
    of: 'runs',
  },
  onlySpareKnown: { reason: 'a host knows no other core node than the one that is stopped', shareMax: 0.2, of: 'runs' },
  copy: { reason: 'a copy of a host may wait for the whole core', shareMax: 0.05, of: 'runs' },
});

export const rotationExcuses = excusesFor('a rotation ends', {
  keyLost: { reason: 'no core node has the key of the new CA', shareMax: 0.05, of: 'runs' },
});

export const rightsExcuses = excusesFor('a host has only the rights of its token and its grants', {
  perhapsGranted: { reason: 'a grant has no answer, or a restore may have undone it', shareMax: 0.05, of: 'runs' },
});

export const orphanExcuses = excusesFor('no user outlives its host', {
  granted: {
    reason: '`auth setup` creates a user for any name, also if that host has just gone',
    shareMax: 0.05,
    of: 'runs',
  },
});

export const linkExcuses = excusesFor('a link works until its token is revoked', {
  olderBackup: { reason: 'a backup may be older than the link', shareMax: 0.05, of: 'runs' },
});

export const removalExcuses = excusesFor('a forgotten host loses its name', {
  contested: { reason: 'another machine has taken the name while the command ran', shareMax: 0.05, of: 'runs' },
});

export const orderExcuses = excusesFor('no host is forgotten without an order', {
  rejoined: {
    reason: 'its record had gone before, by a restore or because it was ephemeral',
    shareMax: 0.05,
    of: 'runs',
  },
});

export const returnExcuses = excusesFor('a removed key never returns', {
  stranger: {
    reason: 'the machine does not know that it had joined, and its token admits a stranger',
    shareMax: 0.05,
    of: 'runs',
  },
});
