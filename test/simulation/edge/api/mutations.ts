// Bugs that are planted on purpose, to show that the rules of the API can fail. The first eight are
// faults that the product has had.

import { RemoteSessions } from '../../../../agent/kv/remote-sessions.ts';
import { StaleReads } from '../../../../agent/kv/stale-reads.ts';
import { StoreContact } from '../../../../agent/kv/store-contact.ts';
import { WaitGuard } from '../../../../agent/kv/wait-guard.ts';
import { ReadAge } from '../../../../agent/requests/read-age.ts';
import { Datacenter } from '../../../../registry/follow/datacenter.ts';
import type { ReadOptions } from '../../../../registry/kv/kv-reads.ts';
import { MemberLag } from '../../../../server/replica/member-lag.ts';
import type { Inside, Method, Mutation } from '../../../harness/mutation.ts';
import { type ApiRule, apiRules } from './rules.ts';

export interface ApiMutation extends Mutation {
  /** The only rule that its runs judge. */
  readonly breaks: ApiRule;
  /** The only faults of its runs, so that a few seeds are enough. */
  readonly faults: readonly string[];
}

/** Makes `ReadAge.limit` ignore the limits that pass the test. */
function ignoring(isIgnored: (ageMsMax: number) => boolean): Mutation['mutate'] {
  return (original): Method =>
    async function (this: Inside, query: never) {
      if (!isIgnored((query as { ageMsMax: number }).ageMsMax)) await original.call(this, query);
    };
}

export const apiMutations: readonly ApiMutation[] = [
  {
    title: 'a wait for a lock outlasts the loss of the cluster',
    breaks: apiRules.exclusive,
    faults: ['silent host', 'refused host'],
    target: WaitGuard,
    member: 'add',
    mutate: () => () => () => {},
  },
  {
    title: 'a consistent read of the registry is not confirmed',
    breaks: apiRules.consistent,
    faults: ['silent host'],
    target: ReadAge,
    member: 'limit',
    mutate: ignoring((ageMsMax) => ageMsMax === 0),
  },
  {
    title: "the age of a stale key is that of the host's last contact",
    breaks: apiRules.age,
    faults: ['lagging survivor'],
    target: StoreContact,
    member: 'ageOf',
    mutate: (original) =>
      function (this: Inside) {
        return original.call(this, Number.POSITIVE_INFINITY as never);
      },
  },
  {
    title: 'reads of the registry ignore max_stale',
    breaks: apiRules.maxStale,
    faults: ['silent host'],
    target: ReadAge,
    member: 'limit',
    mutate: ignoring((ageMsMax) => ageMsMax > 0),
  },
  {
    title: 'the age of the registry counts from when the host noticed the silence',
    breaks: apiRules.age,
    faults: ['silent host'],
    target: Datacenter,
    member: 'ageMs',
    mutate: () =>
      function (this: Inside) {
        return this.lostForMs;
      },
  },
  {
    title: 'nobody judges the sessions of nodes without an agent',
    breaks: apiRules.checks,
    faults: ['end on purpose'],
    target: RemoteSessions,
    member: 'seen',
    mutate: () => () => {},
  },
  {
    title: 'a member that lags renews leases as if it were current',
    breaks: apiRules.age,
    faults: ['hanging disk', 'slow disk'],
    target: MemberLag,
    member: 'isLagging',
    mutate: () => () => false,
  },
  {
    title: 'a member whose disk hangs keeps its clients',
    breaks: apiRules.steady,
    faults: ['hanging disk'],
    target: MemberLag,
    member: 'tick',
    mutate: (original) =>
      function (this: Inside) {
        return original.call(this, 0 as never);
      },
  },
  {
    title: 'a host never takes itself for cut off',
    breaks: apiRules.waits,
    faults: ['silent host'],
    target: StoreContact,
    member: 'isCutOff',
    mutate: () => () => false,
  },
  {
    title: 'any member answers a read of keys from what it has',
    breaks: apiRules.linearizable,
    faults: ['host with a minority'],
    target: StaleReads,
    member: 'read',
    mutate: () => async (read: (reading: ReadOptions) => Promise<unknown>) => ({
      answer: await read({ isStale: true }),
      ageMs: 0,
    }),
  },
  {
    title: 'every read of the registry is confirmed',
    breaks: apiRules.available,
    faults: ['refused host'],
    target: ReadAge,
    member: 'limit',
    mutate: (original) =>
      function (this: Inside) {
        return original.call(this, { ageMsMax: 0 } as never);
      },
  },
];
