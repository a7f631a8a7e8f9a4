// Which clients of the API count as readers of everything.

import test from 'ava';
import { HostUsage } from '../../../registry/usage/host-usage.ts';

function host(serviceCount = 5) {
  const usage = new HostUsage({ datacenter: 'dc1', onNews() {} });
  const services = Array.from({ length: serviceCount }, (_, index) => `s${index}`);
  let nowMs = 1;
  return {
    services,
    list: (name: string) => usage.listMark({ key: name, name }, serviceCount).set(undefined),
    read(name: string, asked: readonly string[], shape = '') {
      for (const service of asked) {
        usage.readMark({ used: { name: service, how: 'api' } }, { key: name, name }, shape).set(undefined);
      }
    },
    after(minutes: number) {
      nowMs += minutes * 60_000;
      const { scanners, uses } = usage.sweep(nowMs);
      return { used: uses.map(({ name }) => name).sort(), scanners: scanners.map(({ name }) => name) };
    },
  };
}

for (const count of [2, 20, 3_000]) {
  test(`a program that lists ${count} services and reads each one uses none, also after it has ended`, (t) => {
    const { after, list, read, services } = host(count);
    list('traefik');
    read('traefik', services);
    read('app', ['s1']);
    t.deepEqual(after(1), { used: ['s1'], scanners: ['traefik'] });
    t.deepEqual(after(60), { used: ['s1'], scanners: ['traefik'] });
  });
}

test('its reads are taken back if they come before its listing, as after a restart of the host', (t) => {
  const { after, list, read, services } = host();
  read('traefik', services);
  t.deepEqual(after(1).used, services);
  list('traefik');
  t.deepEqual(after(1).used, []);
});

test('an application that lists all services uses those that it reads', (t) => {
  const { after, list, read } = host();
  list('Java');
  read('Java', ['s0', 's1', 's2', 's3']);
  t.deepEqual(after(1).used, ['s0', 's1', 's2', 's3']);
  t.deepEqual(after(60).used, ['s0', 's1', 's2', 's3']);
});

test('two programs with one HTTP library are told apart by how they ask', (t) => {
  const { after, list, read, services } = host();
  list('Go-http-client');
  read('Go-http-client', services, 'stale');
  read('Go-http-client', ['s2'], 'passing');
  t.deepEqual(after(1).used, ['s2']);
});

test('one scan does not hide what the same program goes on asking for', (t) => {
  const { after, list, read, services } = host();
  list('curl');
  read('curl', services);
  for (let minutes = 0; minutes < 15; minutes++) {
    after(1);
    read('curl', ['s2']);
  }
  t.deepEqual(after(1).used, ['s2']);
});

test('random names of programs hide no use', (t) => {
  const { after, read } = host();
  for (let index = 0; index < 10_000; index++) read(`p${index}`, ['s0']);
  read('app', ['s1']);
  t.deepEqual(after(1).used, ['s0', 's1']);
});
