// The same exchanges directly, through nginx, through HAProxy and through the HTTP port. In each
// aspect, the port must be as transparent as a direct connection, or do what one of the others
// does. The exceptions have their reasons in docs/reference/proxy.md.

import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { eventually } from '../../../harness/eventually.ts';
import { freePorts } from '../../../harness/free-ports.ts';
import { nextEvent } from '../../../harness/next-event.ts';
import { memoryDirectory, spawnProgram } from '../../../harness/rollcall.ts';
import { withTools } from '../../../harness/tools.ts';
import { listening, startPort } from '../port.ts';
import { cases } from './cases.ts';
import { Path, type Seen } from './wire.ts';

/** Names of cases, without the version of the client. */
const exceptions: readonly string[] = [
  'request: BAN',
  'request: BAN with a body',
  'request: get',
  'request: get with a body',
  'request: control characters',
  'request: HTTP/1.2',
  'request: lines that end in LF',
  'request: a field named in Connection',
  'request: proxy credentials',
  'request: 70 KB in a field',
  'request: Max-Forwards: 0',
  'request: Max-Forwards: 5',
  'request: a half-close within the body',
  'request: an offer of h2c',
  'response: a field named in Connection',
  'response: proxy credentials',
  'response: space before the colon',
  'response: a folded value',
  'response: status 100',
  'response: status 102',
  'response: status 103',
];

function nginxSettings(directory: string, ports: readonly number[], instance: number): string {
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${directory}/${name};`,
  );
  return `daemon off; master_process off; pid ${directory}/pid; error_log stderr crit; events {}
    http { access_log off; ${paths.join(' ')} client_max_body_size 0; large_client_header_buffers 4 64k;
      map $http_upgrade $options { default upgrade; '' ''; }
      server { listen 127.0.0.1:${ports[0]}; listen 127.0.0.1:${ports[1]} http2;
        location / { proxy_pass http://127.0.0.1:${instance}; proxy_http_version 1.1;
          proxy_buffering off; proxy_request_buffering off; proxy_buffer_size 64k; proxy_buffers 4 64k;
          proxy_set_header Host $host; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $options; } } }`;
}

function haproxySettings(port: number, instance: number): string {
  const defaults = [
    'mode http',
    'timeout connect 30s',
    'timeout client 30s',
    'timeout server 30s',
    'option http-server-close',
  ];
  const proxy = [`bind 127.0.0.1:${port}`, `server one 127.0.0.1:${instance}`];
  return [
    'global',
    'maxconn 100',
    'nbthread 1',
    'tune.bufsize 66560',
    'defaults',
    ...defaults,
    'listen web',
    ...proxy,
    '',
  ].join('\n');
}

withTools('nginx', 'haproxy')('the HTTP port changes nothing that nginx and HAProxy leave alone', async (t) => {
  const directory = memoryDirectory(t);
  const paths = [new Path(), new Path(), new Path(), new Path()];
  const instances = await Promise.all(paths.map(({ server }) => listening(t, server)));
  const [nginx, nginxHttp2, haproxy] = (await freePorts(3)) as [number, number, number];
  writeFileSync(join(directory, 'nginx'), nginxSettings(directory, [nginx, nginxHttp2], instances[1]!));
  writeFileSync(join(directory, 'haproxy'), haproxySettings(haproxy, instances[2]!));
  spawnProgram(t, ['nginx', '-c', join(directory, 'nginx')]);
  spawnProgram(t, ['haproxy', '-db', '-f', join(directory, 'haproxy')]);
  for (const port of [nginx, haproxy]) {
    await eventually('the others listen', () => {
      const socket = connect(port, '127.0.0.1');
      return nextEvent(socket, 'connect').finally(() => socket.destroy());
    });
  }
  const own = await startPort(t);
  own.serve(instances[3]!);

  const differences = new Map<string, string>();
  for (const played of cases) {
    const isHttp2 = typeof played.request !== 'string';
    const ports = [isHttp2 ? undefined : instances[0], isHttp2 ? nginxHttp2 : nginx, haproxy, own.port];
    const all = await Promise.all(ports.map((port, at) => (port ? paths[at]!.play(played, port) : undefined)));
    const ours = all.pop()!;
    const others = all.filter((seen): seen is Seen => seen?.status === ours.status);
    const aspects = new Set([ours, ...others].flatMap(Object.keys));
    const differs = [...aspects].some((aspect) => others.every((seen) => seen[aspect] !== ours[aspect]));
    if (differs) differences.set(played.name, JSON.stringify([...all, ours]));
  }
  const kindOf = (name: string): string => name.replace(/, to HTTP\S+$/, '');
  t.deepEqual(
    [...differences].filter(([name]) => !exceptions.includes(kindOf(name))),
    [],
  );
  t.true(cases.length > 300);
  t.is([...own.balancer.services()][0]!.open, 0);
});
