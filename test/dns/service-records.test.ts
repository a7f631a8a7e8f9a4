import test from 'ava';
import { nameOctetsMax } from '../../dns/name.ts';
import { RegistryLookup } from '../../dns/registry-lookup.ts';
import { browseRecords, srvRecords } from '../../dns/service-records.ts';
import { partOf } from '../../registry/catalog/selection.ts';
import { TestZone } from './harness/zone-view.ts';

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
  for (const { members, recordsOf } of [srvRecords(subject), browseRecords(subject)]) {
    const longest = Math.max(...members.flatMap(recordsOf).map(({ record }) => record.data.target.length));
    t.true(longest <= nameOctetsMax && longest >= nameOctetsMax - 6, `${longest} octets`);
  }
});
