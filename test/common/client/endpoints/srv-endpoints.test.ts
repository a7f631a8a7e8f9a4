// --discovery-srv: the endpoints from DNS, chosen like in etcdctl.

import test from 'ava';
import { discoverEndpoints, type SrvTarget } from '../../../../common/client/endpoints/srv-endpoints.ts';
import { UsageError } from '../../../../common/runtime/role.ts';

const given = { discoverySrv: 'example.org', discoverySrvName: '', insecureDiscovery: true, endpoints: ['given:1'] };

function names(records: Readonly<Record<string, readonly SrvTarget[]>>) {
  const asked: string[] = [];
  const complaints: string[] = [];
  return {
    asked,
    complaints,
    lookupSrv: async (name: string) => {
      asked.push(name);
      const found = records[name];
      if (found === undefined) throw new Error(`querySrv ENOTFOUND ${name}`);
      return found;
    },
    complain: (line: string) => complaints.push(line),
  };
}

const a = { name: 'a.example.org', port: 2379 };
const b = { name: 'b.example.org.', port: 2379 };

test('without --discovery-srv there are no DNS queries', async (t) => {
  const dns = names({});
  t.deepEqual(await discoverEndpoints({ ...given, discoverySrv: '' }, dns), ['given:1']);
  t.deepEqual(dns.asked, []);
});

test('endpoints come from the records of etcd’s clients', async (t) => {
  const dns = names({ '_etcd-client._tcp.example.org': [a, b] });
  t.deepEqual(await discoverEndpoints(given, dns), ['http://a.example.org:2379', 'http://b.example.org:2379']);
  t.deepEqual(dns.asked.sort(), ['_etcd-client-ssl._tcp.example.org', '_etcd-client._tcp.example.org']);
});

test('--discovery-srv-name names one cluster of several', async (t) => {
  const dns = names({ '_etcd-client-blue._tcp.example.org': [a] });
  t.deepEqual(await discoverEndpoints({ ...given, discoverySrvName: 'blue' }, dns), ['http://a.example.org:2379']);
});

test('endpoints with TLS come first', async (t) => {
  const dns = names({ '_etcd-client-ssl._tcp.example.org': [a], '_etcd-client._tcp.example.org': [b] });
  t.deepEqual(await discoverEndpoints(given, dns), ['https://a.example.org:2379', 'http://b.example.org:2379']);
});

test('endpoints without TLS are ignored if they are not allowed', async (t) => {
  const dns = names({ '_etcd-client._tcp.example.org': [a] });
  t.deepEqual(await discoverEndpoints({ ...given, insecureDiscovery: false }, dns), ['given:1']);
  t.deepEqual(dns.complaints, ['ignoring discovered insecure endpoint "http://a.example.org:2379"']);
});

test('a domain without records is an error that names both', async (t) => {
  await t.throwsAsync(discoverEndpoints(given, names({})), {
    instanceOf: UsageError,
    message: /^dns lookup errors: .*_etcd-client-ssl\._tcp\.example\.org and .*_etcd-client\._tcp\.example\.org$/,
  });
});
