// Runs the guides for gRPC, Traefik and nginx on one machine. proxy/xds/envoy-drains runs the guide for Envoy.

import { join } from 'node:path';
import test from 'ava';
import { guide, host, server, service } from './one-machine.ts';
import { read } from './project-files.ts';

const web = [host(), server(8080), service('web', 8080)];

/** From here on, systemctl starts the command of a unit that the reader has saved. systemd checks the file first. */
const ownUnits = `mkdir -p /etc/systemd/system; systemctl() {
  local unit=\${*: -1}
  local file=/etc/systemd/system/\${unit/@*/@}.service
  sed "s|^ExecStart=[a-z]*|ExecStart=/bin/true|" $file > $unit.service
  ! systemd-analyze verify ./$unit.service 2>&1 | grep -F $unit.service || return
  $(sed -n "s/%i/\${unit#*@}/g; s/^ExecStart=//p" $file) &> $unit.log &
}`;

guide('guides/grpc', {
  before: [
    host(),
    service('web', 8080),
    `echo '(echo run 1 1 1 0 0; sleep 240) | node ${join(import.meta.dirname, '../proxy/xds/clients/node/client.ts')} xds:///web' > shop`,
    'chmod +x shop',
  ],
});

test('the programs that the tests run have what the guide to gRPC shows', (t) => {
  const page = read('docs/guides/grpc.md');
  const sources = { go: 'go/client.go', java: 'java/Client.java', js: 'node/client.ts', python: 'python/client.py' };
  for (const [language, path] of Object.entries(sources)) {
    const source = read(`test/proxy/xds/clients/${path}`).replace(/\s+/g, '');
    const [, block] = new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 's').exec(page)!;
    // The programs take the target from their arguments, and Go's has further options.
    const parts = block!.replace(/^import (?=_)|^.*:= |\)$/gm, '').split(/["']xds:\/\/\/web["']|\n/);
    for (const part of parts) t.true(source.includes(part.replace(/\s+/g, '')), `${path}: ${part}`);
  }
});

guide('guides/nginx', {
  before: [
    ...web,
    ownUnits,
    'mount -t tmpfs tmpfs /usr/local/sbin && mount -t tmpfs tmpfs /var/log/nginx && mkdir /var/lib/nginx',
    "nginx -g 'daemon off;' &",
    `timeout 60 sh -c 'until [ -s /run/nginx.pid ]; do sleep 0.1; done'`,
  ],
  // A list that nginx rejects leaves the file as it was.
  adapt: (page) => `${page}
\`\`\`console
$ ! echo '{"instances": [{"hostPort": "10.0.0.4:1", "weight": 0}], "fallbacks": []}' | /usr/local/sbin/nginx-upstream web
$ nginx -t -q && cat /etc/nginx/conf.d/upstream-web.conf
…10.0.0.4:8080…
\`\`\``,
  programs: ['nginx', 'jq', 'systemd-analyze'],
});

const pebble = {
  listenAddress: '127.0.0.1:14000',
  managementListenAddress: '127.0.0.1:15000',
  certificate: 'pebble.pem',
  privateKey: 'pebble.key',
  httpPort: 80,
  tlsPort: 443,
};

guide('guides/traefik', {
  before: [
    ...web,
    `node -e 'http.createServer((_, res) => res.end("hello from api\\n")).listen(8081)' &`,
    service('api', 8081),
    ownUnits,
    'mkdir /var/lib/traefik; echo hosts: files > /etc/nsswitch.conf; echo 10.0.0.4 www.example.com > /etc/hosts',
    'openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=pebble -addext subjectAltName=IP:127.0.0.1 -keyout pebble.key -out pebble.pem',
    `echo '${JSON.stringify({ pebble })}' > pebble.json`,
    'PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 pebble -config pebble.json &> pebble.log &',
    'curl -fsS --retry 30 --retry-delay 1 --retry-connrefused --cacert pebble.pem https://127.0.0.1:15000/roots/0 > root.pem',
    'export LEGO_CA_CERTIFICATES=$PWD/pebble.pem CURL_CA_BUNDLE=$PWD/root.pem https_proxy= HTTPS_PROXY= HTTP_PROXY=',
  ],
  adapt(page) {
    const [before, after] = page.split('    acme:\n');
    if (after === undefined) throw new Error('Traefik would ask the public service for its certificate');
    return `${before}    acme:\n      caServer: https://${pebble.listenAddress}/dir\n${after}`;
  },
  programs: ['traefik', 'pebble', 'openssl', 'systemd-analyze'],
});
