import test from 'ava';
import { nameOctetsMax } from '../../../dns/wire/name.ts';
import { RegistryLookup } from '../../../dns/zone/registry-lookup.ts';
import { browseRecords, srvRecords } from '../../../dns/zone/service-records.ts';
import { partOf } from '../../../registry/catalog/selection.ts';
import { TestZone } from '../harness/zone-view.ts';

const [service, datacenter, domain] = ['s'.repeat(62), 'd'.repeat(63), `${'x'.repeat(60)}.test`];

test('a remote instance whose name would be too long gets no record that names it', (t) => {
  const lengths = Array.from({ length: 63 }, (_, index) => index + 1);
  const value = { address: '10.0.0.1', port: 80, protocol: 'sctp' };
  const entries = lengths.map((length) => [`/rollcall/services/${service}/${'i'.repeat(length)}`, value]);
  const { zone, catalog, bootstrap, hosts, resolver } = new TestZone({
    registry: Object.fromEntries(entries),
    otherDomains: [domain],
  });
  const whole = catalog.service(service)!.whole();
  const remote = whole.serving.map((member) => ({ ...member, instance: { ...member.instance, datacenter } }));
  const registry = new RegistryLookup(resolver, undefined, false, undefined);
  const sources = { zone: zone.all[1]!, registry, catalog, bootstrap, hosts };
  const subject = { sources, name: '', selection: partOf(whole, remote) };
  for (const { members, recordsOf } of [srvRecords(subject), browseRecords(subject, 'sctp')]) {
    const longest = Math.max(...members.flatMap(recordsOf).map(({ record }) => record.data.target.length));
    t.true(longest <= nameOctetsMax && longest >= nameOctetsMax - 6, `${longest} octets`);
  }
});

test('a tagged address gives an instance or a node a record in the other family', (t) => {
  const at = (address: string, tag: string, other: string) => ({
    address,
    port: 80,
    taggedAddresses: { [tag]: { address: other, port: 80 } },
  });
  const zone = new TestZone({
    registry: {
      '/rollcall/services/web/a': at('10.0.0.1', 'lan_ipv6', 'fd00::1'),
      '/rollcall/services/web/b': at('10.0.0.2', 'wan_ipv6', 'fd00::2'),
      '/rollcall/services/web/c': at('10.0.0.3', 'lan_ipv6', '10.0.0.9'),
      '/rollcall/services/db/a': at('fd00::4', 'lan_ipv4', '10.0.0.4'),
      '/rollcall/nodes/x': { address: '10.0.0.5', external: { id: '', taggedAddresses: { lan_ipv6: 'fd00::5' } } },
    },
  });
  const counts = (name: string) => ['A', 'AAAA'].map((type) => zone.ask(name, type).answer.length).join();
  t.deepEqual(['web.service', 'a.web.instance', 'db.service', 'x.node'].map(counts), ['3,1', '1,1', '1,1', '1,1']);
  zone.put('/rollcall/services/web/a', '10.0.0.1:80');
  t.is(counts('web.service'), '3,0');
});
