import test from 'ava';
import { FieldReader } from '../../../agent/definitions/field-reader.ts';
import { readService } from '../../../agent/definitions/read-service.ts';
import { Refusal } from '../../../agent/refusal.ts';
import { chosenService, isEmpty, type Row } from '../../../agent/state/row.ts';
import { type Outcome, type RowEvent, transition } from '../../../agent/state/transition.ts';
import fc from '../../harness/fast-check.ts';

const now = { node: 'host-a', wallMs: 1, refusalOf: () => undefined, isUnsaved: () => false };

function registered(port: number, more = {}) {
  const fields = { service: 'web', id: 'web-1', port };
  return { fields: { ...fields, ...more }, definition: readService(fields, [], new FieldReader(''), now)! };
}

const events = {
  file: { kind: 'file', service: { source: 'web.yaml', definition: registered(1).definition } },
  noFile: { kind: 'file', service: undefined },
  register: { kind: 'register', api: registered(2), renews: new Set() },
  deregister: { kind: 'deregister', note: { by: 'ann', why: 'done' } },
  container: {
    kind: 'container',
    service: { source: 'container shop', definition: registered(3).definition, health: undefined },
  },
  noContainer: { kind: 'container', service: undefined },
  maintain: { kind: 'maintenance', reason: 'upgrade' },
  resume: { kind: 'maintenance', reason: undefined },
  expire: { kind: 'critical for too long', checkId: 'http' },
  recover: { kind: 'stored', part: { api: registered(4, { recovered: true }) } },
} satisfies Record<string, RowEvent>;
type Name = keyof typeof events;

function after(...names: Name[]): Outcome {
  const start: Outcome = { row: { id: 'web-1' }, effects: [] };
  return names.reduce(({ row }, name) => transition(row, events[name], now), start);
}

const portAfter = (...names: Name[]) => chosenService(after(...names).row)?.definition.port;

test('a file comes before the API, that before a container, and that before what was recovered', (t) => {
  t.is(portAfter('container', 'register', 'file'), 1);
  t.is(portAfter('container', 'register', 'file', 'noFile'), 2);
  t.is(portAfter('register', 'container', 'deregister'), 3);
  t.is(portAfter('container', 'recover'), 3);
  t.is(portAfter('recover'), 4);
  t.is(portAfter('recover', 'container', 'noContainer'), undefined, 'it was the container');
  t.is(portAfter('container', 'recover', 'noContainer'), undefined);
});

test('only a client removes what the disk may have behind a guess', (t) => {
  const kindsAfter = (name: Name) =>
    after('recover', name).effects.flatMap((it) => ('key' in it && it.key === 'service web-1' ? it.kind : []));
  t.deepEqual((['file', 'container', 'expire'] as const).flatMap(kindsAfter), Array(3).fill('withdraw'));
  t.deepEqual(kindsAfter('deregister'), ['save']);
});

test('the API changes nothing that another source defines', (t) => {
  t.is(t.throws(() => after('file', 'register'), { instanceOf: Refusal }).status, 409);
  t.is(t.throws(() => after('container', 'deregister'), { instanceOf: Refusal }).status, 409);
  t.is(t.throws(() => after('deregister'), { instanceOf: Refusal }).status, 404);
});

test('a file service that stayed critical hides the others until the files are read again', (t) => {
  t.is(portAfter('register', 'file', 'expire'), undefined);
  t.is(portAfter('register', 'file', 'expire', 'file'), 1);
  t.is(portAfter('container', 'expire', 'container'), undefined);
});

test('the effects keep the disk and the running service equal to the row', async (t) => {
  const names = fc.constantFrom(...(Object.keys(events) as Name[]).filter((name) => name !== 'recover'));
  const property = fc.property(fc.array(names, { maxLength: 20 }), (history) => {
    let row: Row = { id: 'web-1' };
    let running: unknown;
    const disk = new Map<string, unknown>();
    for (const name of [...history, 'noFile', 'noContainer', 'deregister'] as const) {
      let outcome: Outcome;
      try {
        outcome = transition(row, events[name], now);
      } catch (error) {
        t.true(error instanceof Refusal);
        continue;
      }
      row = outcome.row;
      for (const effect of outcome.effects) {
        if (effect.kind === 'save') disk.set(effect.key, effect.value);
        else running = effect.kind === 'stop' ? undefined : chosenService(row)?.definition;
      }
      t.is(running, chosenService(row)?.definition);
      t.is(disk.get('service web-1'), row.api?.fields);
      t.is(disk.get('maintenance web-1'), row.maintenance);
    }
    t.true(isEmpty(row), 'nothing is left of a service that every source has removed');
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});
