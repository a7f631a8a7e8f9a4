// Programs that find their servers in DNS: HAProxy with resolvers, and Prometheus with dns_sd.

import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { eventually } from '../harness/eventually.ts';
import { execute, spawnProgram, temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless, withTools } from '../harness/tools.ts';
import { hostProblem, startHost } from './harness/host.ts';
import { startDns } from './harness/running-dns.ts';

function write(t: ExecutionContext, name: string, text: (directory: string) => string): string {
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, name), text(directory));
  return directory;
}

/** The addresses and weights of the servers that HAProxy has found. */
function serversOf(socketPath: string): Promise<string[]> {
  return new Promise((resolve, reject) => {
    let text = '';
    const socket = connect(socketPath, () => socket.write('show servers state web\n'));
    socket.on('error', reject);
    socket.on('data', (chunk) => {
      text += chunk;
    });
    socket.on('end', () => {
      const rows = text
        .split('\n')
        .slice(2)
        .map((line) => line.split(' '));
      const places = rows.flatMap(([, , , , address, ...rest]) =>
        address?.includes('.') ? [`${address}:${rest[13]} ${rest[2]}`] : [],
      );
      resolve(places.sort());
    });
  });
}

withTools('haproxy')('HAProxy follows the instances of a service, and their weights in steps of 256', async (t) => {
  const { port, etcd } = await startDns(t, []);
  etcd.put('/rollcall/services/web/a', '127.0.0.2:8001');
  etcd.put('/rollcall/services/web/b', '127.0.0.3:8002');
  const directory = write(
    t,
    'haproxy.cfg',
    (home) => `
global
  stats socket ${home}/socket
defaults
  mode tcp
  timeout connect 1s
  timeout client 1s
  timeout server 1s
resolvers rollcall
  nameserver local 127.0.0.1:${port}
  accepted_payload_size 8192
  timeout resolve 1s
  hold valid 1s
  hold obsolete 0s
backend web
  server-template web 5 _web._tcp.service.rollcall.internal resolvers rollcall init-addr none
`,
  );
  spawnProgram(t, ['haproxy', '-db', '-f', join(directory, 'haproxy.cfg')]);
  const follows = (...places: readonly string[]) =>
    eventually(`HAProxy has ${places.join(', ')}`, async () => {
      const servers = await serversOf(join(directory, 'socket')).catch(() => []);
      return servers.join() === places.join();
    });
  await follows('127.0.0.2:8001 1', '127.0.0.3:8002 1');
  etcd.delete('/rollcall/services/web/a');
  etcd.put('/rollcall/services/web/c', JSON.stringify({ address: '127.0.0.4', port: 8003, weight: 256 }));
  etcd.put('/rollcall/services/web/d', JSON.stringify({ address: '127.0.0.5', port: 8004, weight: 768 }));
  await follows('127.0.0.3:8002 1', '127.0.0.4:8003 1', '127.0.0.5:8004 3');
  t.pass();
});

testUnless(hostProblem('prometheus'))('Prometheus finds its targets by dns_sd', async (t) => {
  const directory = write(
    t,
    'prometheus.yml',
    () => `
scrape_configs:
  - job_name: web
    dns_sd_configs: [{ names: [_web._tcp.service.rollcall.internal], refresh_interval: 1s }]
`,
  );
  const pid = await startHost(t, directory, ['nameserver 127.0.0.1']);
  const inHost = ['nsenter', '--target', String(pid), '--net', '--mount'];
  const settings = [`--config.file=${directory}/prometheus.yml`, `--storage.tsdb.path=${directory}/data`];
  spawnProgram(t, [...inHost, 'prometheus', ...settings, '--web.listen-address=127.0.0.1:9090']);
  await eventually('the target', async () => {
    const ask = "fetch('http://127.0.0.1:9090/api/v1/targets').then((answer) => answer.text()).then(console.log)";
    const { stdout } = await execute(inHost[0]!, [...inHost.slice(1), process.execPath, '-e', ask]);
    return stdout.includes('"__address__":"web-1.web.instance.rollcall.internal:80"');
  });
  t.pass();
});
