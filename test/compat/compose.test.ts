// deploy/compose.yaml without a container engine: its commands and settings run as processes on a LAN,
// and another machine asks at the published ports what docs/reference/packages.md says.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { Container, missingContainers } from '../harness/container.ts';
import { eventually } from '../harness/eventually.ts';
import { Lan } from '../harness/lan.ts';
import { rollcallBin } from '../harness/rollcall.ts';
import { missingTools, testUnless } from '../harness/tools.ts';

const withContainers = testUnless(missingContainers ?? missingTools('curl', 'dig'));
const read = (path: string): string => readFileSync(join(import.meta.dirname, '../..', path), 'utf8');

interface Service {
  readonly entrypoint?: readonly string[];
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly ports?: readonly string[];
  readonly healthcheck: { readonly test?: readonly string[] };
}

withContainers(
  'the Compose example becomes healthy, and answers for its service at every published port',
  async (t) => {
    t.timeout(180_000);
    const text = read('deploy/compose.yaml').replace(/\$\{\w+:-(.*)\}/g, '$1');
    const { services } = parse(text, { merge: true }) as { readonly services: Readonly<Record<string, Service>> };
    const lan = new Lan(t);
    const hosts = Object.fromEntries(Object.keys(services).map((name, i) => [name, `172.18.0.${i + 2}`]));
    const containers = Object.entries(services).map(([name, { command, entrypoint, environment, healthcheck }]) => {
      const container = new Container(t, lan.machine(hosts[name]!));
      container.setHosts(hosts);
      container.volume();
      container.write('/etc/rollcall/services/web.yaml', read('deploy/services/web.yaml'));
      container.env = environment;
      return { name, container, healthcheck, running: container.start([...(entrypoint ?? ['rollcall']), ...command]) };
    });
    for (const { name, container, healthcheck, running } of containers) {
      if (healthcheck.test === undefined) continue;
      await running.waitFor('ready');
      await eventually(`${name} is healthy`, async () => (await container.run(healthcheck.test!.slice(1))).code === 0);
    }

    const user = lan.machine('172.18.0.1');
    const commands = read('docs/reference/packages.md')
      .split('and at the etcd port:\n\n')[1]!
      .split('\n\n')[0]!
      .split('\n');
    const answers = [`${hosts.web}\n`, 'Hello from web\n', '"Status":"passing"', 'web'];
    t.is(commands.length, answers.length);
    for (const [i, command] of commands.entries()) {
      const port = /\b\d{4,5}\b/.exec(command)![0];
      t.true(services.host!.ports!.some((published) => published.startsWith(`127.0.0.1:${port}:${port}`)));
      const line = command
        .replace('127.0.0.1', hosts.host!)
        .replace(/^ *rollcall/, `"${process.execPath}" "${rollcallBin}"`);
      await eventually(line, async () =>
        (await user.run(['sh', '-c', line], { no_proxy: '*' })).stdout.includes(answers[i]!),
      );
    }
  },
);
