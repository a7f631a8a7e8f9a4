// Drains through real reboots, at which systemd stops programs as an operator would, and they deregister themselves.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { packagedNode } from '../harness/booted-machine.ts';
import { eventually } from '../harness/eventually.ts';
import { testUnless } from '../harness/tools.ts';
import { bootLan, missingLan } from './booted-lan.ts';

/** With an id, it registers itself at its start and deregisters at its end, as Consul's libraries do. */
const server = `const [port, ID] = process.argv.slice(2);
const put = (path, body) => fetch('http://127.0.0.1:8500/v1/agent/service/' + path, { method: 'PUT', body });
require('node:http').createServer((_, response) => response.end()).listen(port);
if (ID) put('register', JSON.stringify({ Name: 'web', ID, Port: Number(port) }));
if (ID) process.on('SIGTERM', () => put('deregister/' + ID).finally(() => process.exit()));`;

const commands = {
  file: `${packagedNode} /srv/server.cjs 8081`,
  run: `/usr/bin/rollcall run --agent 127.0.0.1:8500 --service web --id run --port 8082 -- ${packagedNode} /srv/server.cjs 8082`,
  library: `${packagedNode} /srv/server.cjs 8083 library`,
};

testUnless(missingLan)('the drains of instances and of a host outlast reboots and a new name', async (t) => {
  t.timeout(1_200_000);
  const { core, gold, on, shows } = await bootLan(t);
  const ids = Object.keys(commands);
  writeFileSync(join(gold.root, 'srv/server.cjs'), server);
  writeFileSync(join(gold.root, 'etc/rollcall/services/web.yaml'), '{service: web, id: file, port: 8081}');
  for (const [id, command] of Object.entries(commands)) {
    const unit = `[Unit]\nAfter=rollcall-host.service\n[Service]\nUser=nobody\nKillMode=mixed\nExecStart=${command}\n[Install]\nWantedBy=multi-user.target\n`;
    writeFileSync(join(gold.root, `etc/systemd/system/web-${id}.service`), unit);
    await on(gold, `systemctl enable --now web-${id}`);
  }
  /** Waits until all instances are registered on this node, and pass their checks. Resolves with their statuses. */
  const statusesOn = (node: string) =>
    eventually(`all instances on ${node}`, async () => {
      const { instances } = JSON.parse((await core.run('rollcall service show web -w json')).stdout);
      const own = instances.filter((it) => it.node === node && it.checks.every(({ status }) => status === 'passing'));
      return own.length === ids.length && Object.fromEntries(own.map(({ id, status }) => [id, status]));
    });
  const all = (status: string) => Object.fromEntries(ids.map((id) => [id, status]));
  t.deepEqual(await statusesOn('gold'), all('passing'));

  for (const id of ids) await on(core, `rollcall service drain web ${id}`);
  await gold.reboot();
  t.deepEqual(await statusesOn('gold'), all('draining'));
  await on(gold, 'systemctl restart web-run web-library');
  await shows('service resolve web', /^(10.0.9.12:808[23]\n){2}$/);

  await on(gold, 'rollcall node drain gold');
  await on(gold, 'echo silver > /etc/hostname');
  await gold.reboot();
  t.deepEqual(await statusesOn('silver'), all('draining'));
  await on(gold, 'rollcall node drain silver --undo');
  t.deepEqual(await statusesOn('silver'), { ...all('passing'), file: 'draining' });
});
