// Runs the commands of the guides that fit on one machine (one-machine.ts). Each test does in its own commands what the
// guide lists under "Before you begin".

import { eventually } from '../harness/eventually.ts';
import type { IsolatedMachine } from '../harness/isolated-machine.ts';
import { core, guide, host, hostSettings, server, service } from './one-machine.ts';

const copyOfCa = 'cp /var/lib/rollcall/server/tls/ca.pem .';

/** What the reader types at the prompts for a new password. */
const typingPassword = (page: string) => page.replace(/^\$ (rollcall access grant .*)/m, "$ printf 'pw\\npw\\n' | $1");

guide('install', { before: [], installs: true });
guide('dashboard', { before: [host(), service('web', 8080)] });
guide('guides/register', { before: [host(), server(8080)] });
guide('guides/hosts', { before: [host(), service('web', 8080)] });
guide('guides/upgrade', { before: [host()], installs: true });
guide('runbooks/report-a-bug', { before: [host()] });
guide('reference/consul-commands', { before: [] });
guide('guides/keys', { before: [host()] });
guide('guides/locks', { before: [host()] });
guide('guides/primary', { before: [host(), 'redis-server --protected-mode no &'], programs: ['redis-server'] });
guide('guides/rename', {
  before: [
    host(),
    service('basket', 8080),
    'rollcall put /rollcall/services/basket/basket-2 10.0.0.5:8080',
    'rollcall service rules set basket --idle-timeout 1m',
  ],
});
guide('guides/chat', {
  before: [
    host(),
    `node -e 'http.createServer((req, res) => req.pipe(process.stdout, { end: false }) && res.end()).listen(8065)' > chat &`,
  ],
  adapt: (page) => `${page.replace('https://chat.example', 'http://127.0.0.1:8065')}
\`\`\`console
$ cat chat
…"text":"…${/^> (.*)/m.exec(page)![1]}…
\`\`\``,
});

guide('guides/acls', {
  before: [host()],
  // The token has no description, so the output has no brackets for one.
  adapt: (page) =>
    page.replace(
      /(?<=access revoke )[\w-]+/,
      () => `$(rollcall acl tokens | grep policy:web | cut -c-36) | grep -vF '('`,
    ),
});

guide('guides/virtual-addresses', {
  before: [
    'rollcall virtual setup --range 198.18.0.0/16',
    host('VIRTUAL_RANGE=198.18.0.0/16', 'DNS_LISTEN=127.0.0.1:53'),
    server(8080),
    service('web', 8080),
  ],
  installs: true,
});

guide('guides/people', {
  before: [copyOfCa],
  // The colleague types a password, and root has no profile.
  adapt: (page) =>
    typingPassword(page)
      .replace('$ rollcall status', '$ ROLLCALL_PASSWORD=pw rollcall status')
      .replace('$ rollcall access revoke', '$ XDG_CONFIG_HOME=/none rollcall access revoke'),
});

guide('guides/settings-in-git', {
  before: [
    host('CALLERS=billing'),
    service('db', 5432),
    service('web', 8080, 'canary'),
    'rollcall put /rollcall/services/web/web-2 10.0.0.5:8080',
    copyOfCa,
    'SECRET=pw',
  ],
  adapt: typingPassword,
});

guide('guides/failover', {
  before: [
    host(),
    service('web', 8080),
    core('dc2-1', '10.1.0.1', 'dc2'),
    'in_dc2() { (set -a; . dc2/admin.env; "$@"); }',
    'in_dc2 rollcall put /rollcall/services/web/web-9 10.1.0.9:8080',
  ],
  adapt: (page) => page.replace('$ rollcall join-token', '$ in_dc2 rollcall join-token'),
});

guide('guides/staging', {
  before: [
    host(),
    service('web', 8080),
    core('stage-1', '10.1.0.1', 'staging'),
    'in_staging() { (set -a; . staging/admin.env; "$@"); }',
    'in_staging rollcall put /rollcall/services/web/web-9 10.1.0.9:8080',
    "for on in env in_staging; do printf 'pw\\npw\\n' | $on rollcall access grant anna deployer; done",
    'cp staging/tls/ca.pem staging-ca.pem && cp /var/lib/rollcall/server/tls/ca.pem production-ca.pem',
    // The shell of a terminal gets the reader's functions too.
    'set -a; HOME=$PWD SHELL=$BASH ROLLCALL_PASSWORD=pw',
  ],
});

guide('guides/intentions', {
  before: [
    host(),
    server(5432),
    service('db', 5432),
    // A program of this user is a stranger, although it runs on the machine of the database.
    'chmod 755 . && as_stranger="setpriv --reuid=65534 --regid=65534 --clear-groups" && export as_stranger',
  ],
  adapt: (page) => page.replace('$ rollcall intention verify', '$ $as_stranger rollcall intention verify'),
  programs: ['ss', 'setpriv'],
});

guide('guides/moving-from-etcd', {
  before: [
    'export ETCDCTL_API=3',
    'etcd --data-dir etcd --listen-client-urls http://10.0.0.7:2379 --advertise-client-urls http://10.0.0.7:2379 --listen-peer-urls http://10.0.0.7:2380 &> etcd.log &',
    'etcdctl --endpoints 10.0.0.7:2379 --command-timeout 60s put key value',
  ],
  adapt: (page) => `${page}
\`\`\`console
$ for n in 7 8; do rollcall --endpoints 10.0.0.$n:2379 endpoint hashkv | cut -d, -f2; done | uniq -c
2 …
\`\`\``,
  programs: ['etcd', 'etcdctl'],
});

const consul = (name: string, flags: string) => `consul agent -node ${name} -data-dir ${name} ${flags} \\
  -hcl 'acl { enabled = true, default_policy = "deny", tokens { initial_management = "root", default = "root" } }' &> ${name}.log &`;
const consulToken = (name: string, rules: string) =>
  `consul acl policy create -name ${name} -rules ${rules} && ` +
  `consul acl token create -policy-name ${name} | sed -n 's/^SecretID: *//p' > ${name}.token`;

guide('guides/moving-from-consul', {
  before: [
    'echo root > management.token; export CONSUL_HTTP_TOKEN=root',
    `mkdir /etc/consul.d && echo 'service { name = "web", port = 8080 }' > /etc/consul.d/web.hcl`,
    server(8080),
    consul('consul-1', '-server -bootstrap -bind 10.0.0.1 -client 10.0.0.1'),
    consul('host-a', '-bind 10.0.0.4 -retry-join 10.0.0.1 -retry-interval 1s -config-dir /etc/consul.d'),
    `timeout 90 sh -c 'until consul catalog services | grep -q web; do sleep 0.5; done'`,
    'consul kv put config/color green',
    consulToken('default', `'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }'`),
  ],
  // The reader makes two tokens where the page only says so.
  adapt: (page) =>
    page
      .replace('$ rollcall join-token', (next) => `$ ${consulToken('bridge', '@bridge.hcl')}\n${next}`)
      .replace(
        '$ systemctl enable --now rollcall-host',
        (next) => `$ sed -i "s/rollcall1.*/$(rollcall join-token create --kv)/" ${hostSettings}\n${next}`,
      )
      .concat('```console\n$ consul kv get config/color\ngreen\n```'),
  programs: ['consul'],
});

guide('guides/monitoring', {
  before: [host(), copyOfCa],
  // compat/secured-scrape gives the configuration to a real Prometheus. Here, the core node has another address than the host.
  adapt: (page) => `${page.replace('port: 2379', 'address: 10.0.0.1\nport: 2379')}
\`\`\`console
$ rollcall service wait rollcall-host && curl -s http://10.0.0.4:9102/metrics | grep ^rollcall_agent_has_lease
…rollcall_agent_has_lease 1
$ rollcall service wait rollcall-server && curl -s --cacert ca.pem -u prometheus:$(cat rollcall.password) https://10.0.0.1:2379/metrics | grep ^etcd_server_has_leader
…etcd_server_has_leader 1
\`\`\``,
  programs: ['openssl'],
});

guide('guides/production', { before: [] }, async (t, { machine, neighbor }) => {
  const stranger = await machine.attach('eth1', '10.9.0');
  const reaches = async (from: IsolatedMachine) =>
    (await from.run(['curl', '-sk', '-m', '3', 'https://10.0.0.1:2379/livez'])).code === 0;
  await eventually('a machine of the fleet gets in', () => reaches(neighbor));
  t.false(await reaches(stranger));
  await machine.shell('nft delete table inet filter');
  await eventually('only the firewall keeps the stranger out', () => reaches(stranger));
});
