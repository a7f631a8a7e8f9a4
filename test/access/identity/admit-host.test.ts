// What a host gets when its requests arrive late, twice or out of order. The join simulator meets such cases only
// once in thousands of runs.

import test from 'ava';
import { admitHost } from '../../../access/identity/admit-host.ts';
import { atStart, type HostState, isTokenUnheard, requestOf } from '../../../access/identity/host-machine.ts';
import { KnownRecords } from '../../../access/identity/known-records.ts';
import { tokenDigest } from '../../../access/trust/join-records.ts';
import { type JoinToken, tokenIdOf } from '../../../access/trust/join-token.ts';
import { KeyValue } from '../../../common/wire/api/generated/messages.ts';
import { hostRecords, joinTokenRecords } from '../../../registry/records/access/join-records.ts';

/** A cluster that has the tokens `web` and `db`, each for the service of that name. */
function cluster(laterFacts = {}, firstRequest?: object) {
  const records = new KnownRecords();
  const write = (key, record) =>
    records.set(key, record && KeyValue.create({ value: Buffer.from(JSON.stringify(record)), modRevision: 1 }));
  for (const secret of ['web', 'db']) {
    const token = { kind: 'host', services: [secret], kv: false, digest: tokenDigest(secret, false), createdMs: 0 };
    write(joinTokenRecords.key(tokenIdOf(secret)), token);
  }
  const facts = {
    records,
    live: [],
    agents: [],
    role: [],
    hasUser: false,
    ownsByHand: false,
    signer: 'ca',
    clusterId: '1',
  };
  /** Takes the steps up to the first that is no write. */
  const ask = (fields, nowMs = 0) => {
    const request = { node: 'a', key: 'k', from: '10.0.0.1', canChangeKey: true, ...fields };
    for (;;) {
      const step = admitHost({ ...facts, request, nowMs });
      if (!('writes' in step)) return step;
      for (const [key, record] of Object.entries(step.writes)) write(key, record);
    }
  };
  if (firstRequest !== undefined) ask(firstRequest);
  Object.assign(facts, laterFacts);
  return { ask, write };
}

test('a late first request does not bring its token back', (t) => {
  const { ask } = cluster();
  ask({ secret: 'db', tokenTurn: 0 });

  t.deepEqual(ask({ secret: 'web', tokenTurn: 0 }).sign.services, ['db']);
});

test('a request that arrives twice does not undo a later token', (t) => {
  const { ask } = cluster();
  const change = { secret: 'db', uses: 'ca', tokenTurn: ask({ secret: 'web', tokenTurn: 0 }).sign.tokenTurn };
  const changed = ask(change).sign;
  t.deepEqual(changed.services, ['db']);
  ask({ secret: 'web', uses: 'ca', tokenTurn: changed.tokenTurn });

  t.deepEqual(ask(change).sign.services, ['web']);
});

test('a host that has returned to its token is safe from the request with the other one', (t) => {
  const { ask } = cluster();
  const { tokenTurn } = ask({ secret: 'web', tokenTurn: 0 }).sign;
  ask({ usedSecret: 'web', uses: 'ca', tokenTurn, endsTurn: true });

  t.deepEqual(ask({ secret: 'db', uses: 'ca', tokenTurn }).sign.services, ['web']);
});

test('a host shows its token again if the cluster has not judged it', (t) => {
  const self = { node: 'a', home: 'home', token: { secret: 'db' } as JoinToken };
  const answer = { certificate: '', trusted: '', signer: 'ca', serial: 1, services: ['web'], endpoints: [] };
  const own = { kind: 'host', cluster: 'c', node: 'a', home: 'home', issuedMs: 0, dueMs: 1 } as const;
  const state = { ...answer, ...own, tokenId: tokenIdOf('web'), tokenTurn: 3 };

  t.true(isTokenUnheard(state, self, { node: 'a', wasRemoved: true, tokenTurn: 3 }));
  t.true(isTokenUnheard(state, self, { node: 'a', secret: 'db', tokenTurn: 2 }));
  t.false(isTokenUnheard({ ...state, tokenId: tokenIdOf('db') }, self, { node: 'a', secret: 'db', tokenTurn: 2 }));
  t.false(
    isTokenUnheard({ ...state, tokenTurn: undefined }, self, { node: 'a', secret: 'db', tokenTurn: 0 }),
    'a core of 0.3.0',
  );
});

test('a name in another case waits until the keys of its last owner are deleted', (t) => {
  const { ask, write } = cluster();
  write(hostRecords.key('a'), {
    key: 'other',
    signer: 'ca',
    services: ['web'],
    tokenId: tokenIdOf('web'),
    joinedMs: 0,
  });

  t.deepEqual(ask({ node: 'A', secret: 'web', tokenTurn: 0 }, 60_000), { clear: 'a' });
});

test('a renaming waits while a lease of the former name may be that of another machine', (t) => {
  const rename = (agents, home?: string) => {
    const { ask } = cluster({ live: ['a'], agents }, { secret: 'web' });
    return ask({ node: 'b', formerNode: 'a', isFormerOver: true, uses: 'ca', home }, 60_000);
  };
  t.true('sign' in rename([{ home: 'here' }], 'here'));
  t.like(
    t.throws(() => rename([{ home: 'here' }, { home: 'there' }], 'here')),
    { kind: 'copy' },
  );
  // Release 0.6.0 does not say where it runs, and a host without an agent has no such lease.
  for (const [agents, home] of [
    [[{}], 'here'],
    [[{ home: 'here' }], undefined],
    [[], 'here'],
  ] as const)
    t.throws(() => rename(agents, home), { message: /"a", which is still registered/ });
});

test('the token of a possible copy does not change the rights of its original', (t) => {
  const { ask } = cluster({}, { secret: 'web' });
  t.throws(() => ask({ secret: 'db', uses: 'ca', mayBeCopy: true }), { message: /rollcall node reset/ });
  t.like(ask({ uses: 'ca' }), { sign: { services: ['web'] } });
});

test('a machine that starts on other hardware does not claim the past of its name', (t) => {
  const claims = (macs: string[]) => {
    const joined = { node: 'a', home: 'first boot', mac: '02:00:00:00:00:01' } as HostState;
    const self = { node: 'a', token: undefined, home: 'second boot', macs };
    return requestOf(atStart(joined, self), { ...self, node: 'b' }, { key: 'own', token: false }).isFormerOver;
  };
  t.true(claims(['02:00:00:00:00:09', '02:00:00:00:00:01']));
  t.false(claims(['02:00:00:00:00:02']));
});
