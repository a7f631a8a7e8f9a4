// What `--print-forwarding` prints is given to the real resolvers, and clients ask those.

import type { ExecutionContext } from 'ava';
import { loadOptions } from '../../common/config/load-options.ts';
import type { ForwarderName } from '../../dns/forwarding.ts';
import { options, print } from '../../dns/main.ts';
import { freePorts } from '../harness/free-ports.ts';
import { withTools } from '../harness/tools.ts';
import { splitOf } from '../proxy/routes/registry.ts';
import { dig, digShort, type ServerProgram, startDns, startServer } from './harness/running-dns.ts';
import { manyInstances } from './harness/zone-view.ts';

/** The rest of the resolver's configuration; it includes the printed file, `rollcall.conf`. */
interface Setup {
  readonly main: (port: number) => string;
  readonly command: ServerProgram['command'];
}

const setups: Readonly<Record<Exclude<ForwarderName, `systemd-resolved${string}` | 'resolv.conf'>, Setup>> = {
  dnsmasq: {
    main: (port) =>
      `port=${port}\nlisten-address=127.0.0.1\nbind-interfaces\nno-resolv\nstop-dns-rebind\nconf-file=rollcall.conf\n`,
    command: (directory) => ['dnsmasq', '--no-daemon', '--pid-file', '-C', `${directory}/main.conf`],
  },
  unbound: {
    main: (port) => `
server:
    interface: 127.0.0.1
    port: ${port}
    username: ""
    chroot: ""
    pidfile: ""
    use-syslog: no
    private-address: 10.0.0.0/8
    harden-below-nxdomain: yes
    qname-minimisation: yes
    # A trust anchor makes it validate.
    trust-anchor: ". DS 20326 8 2 E06D44B80B8F1D39A95C0B0D7C65D08458E880409BBC683457104237C7F8EC8D"
remote-control:
    control-enable: no
include: rollcall.conf
`,
    command: (directory) => ['unbound', '-d', '-c', `${directory}/main.conf`],
  },
  bind: {
    main: (port) => `
options {
    directory ".";
    listen-on port ${port} { 127.0.0.1; };
    listen-on-v6 { none; };
    pid-file none;
    session-keyfile none;
    dnssec-validation no;
};
controls { };
include "rollcall.conf";
`,
    command: (directory) => ['named', '-f', '-n', '1', '-c', `${directory}/main.conf`],
  },
  coredns: {
    main: (port) => `import rollcall.conf\n.:${port} {\n    errors\n}\n`,
    command: (directory) => ['coredns', '-conf', `${directory}/main.conf`],
  },
};

/** By default, unbound itself answers names below `test`. */
const domains = ['rollcall.internal', 'lab.test'];

const canary = '10.9.9.9';

async function tryResolver(t: ExecutionContext, name: keyof typeof setups): Promise<void> {
  const { main, command } = setups[name];
  const [own, resolver] = (await freePorts(2)) as [number, number];
  const argv = ['--listen', `127.0.0.1:${own}`, '--domain', domains.join()];
  await startDns(t, argv, {
    '/rollcall/services/web/web-1': { address: '10.0.0.1', port: 8080, tags: ['v2'] },
    ...manyInstances('many', 60),
    '/rollcall/services/shop/old': { address: '10.0.0.2', port: 80 },
    '/rollcall/services/shop/new': { address: canary, port: 80, tags: ['canary'] },
    '/rollcall/routing/rules/shop': splitOf({ canary: 5 }),
  });
  const { values } = loadOptions(options, { argv: [...argv, '--print-forwarding', name], env: {}, prefixes: ['X_'] });
  // The tests may not use port 53.
  const printed = print(values)!.replace(/:53(?= )/g, `:${resolver}`);
  await startServer(t, { port: resolver, files: { 'main.conf': main(resolver), 'rollcall.conf': printed }, command });
  for (const domain of domains) {
    t.deepEqual(await digShort(resolver, `web.service.${domain}`), ['10.0.0.1']);
    t.deepEqual(await digShort(resolver, `v2.web.service.dc1.${domain}`), ['10.0.0.1']);
    t.deepEqual(await digShort(resolver, `_web._tcp.service.${domain}`, 'SRV'), [
      `1 1 8080 web-1.web.instance.${domain}.`,
    ]);
    t.is((await digShort(resolver, `_many._tcp.service.${domain}`, 'SRV')).length, 60);
    t.regex(await dig(resolver, `nix.service.${domain}`), /status: NXDOMAIN/);
  }
  const answers = (await dig(resolver, '+short', ...Array(100).fill('shop.service.rollcall.internal')))
    .trim()
    .split('\n');
  const { length } = answers.filter((address) => address === canary);
  t.is(answers.length, 100);
  t.true(length >= 2 && length <= 10, `the canary of 5 % had ${length} of 100 answers`);
}

const programs = { dnsmasq: 'dnsmasq', unbound: 'unbound', bind: 'named', coredns: 'coredns' } as const;
for (const name of ['dnsmasq', 'unbound', 'bind', 'coredns'] as const) {
  withTools('dig', programs[name])(`${name} forwards all domains with the printed configuration`, async (t) => {
    await tryResolver(t, name);
  });
}
