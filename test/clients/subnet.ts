// A secured cluster with default settings, whose machines are all in one subnet. The address of the canary shares a
// longer prefix with that of the client than the others do, so getaddrinfo sorts it first (RFC 6724 rule 9).

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readEnvironmentFile } from '../../common/files/environment-file.ts';
import { IsolatedMachine } from '../harness/isolated-machine.ts';
import { type Running, type Scope, temporaryDirectory } from '../harness/rollcall.ts';
import { Unit } from '../harness/unit.ts';
import { range, rollcall } from '../virtual/virtual-world.ts';

const instanceHosts = { canary: 3, a: 130, b: 131 };
export type InstanceId = keyof typeof instanceHosts;

/** It answers `/DELAY_MS` with its name after that time, and prints the path of each request that must wait. */
const server = `const server = http.createServer(({ url }, response) => {
  if (url !== '/0') console.log(url);
  setTimeout(() => response.end(process.argv[1]), Number(url.slice(1)));
}).listen(8080, () => console.log('ready'));
server.keepAliveTimeout = 0;`;

export async function startSubnet(t: Scope) {
  const [core, directory] = [await IsolatedMachine.create(t), temporaryDirectory(t)];
  await core.shell('ip link add lan up address 02:00:00:00:00:01 type bridge; ip address add 10.77.0.1/24 dev lan');
  await core
    .start([...rollcall, 'server', '--init', '--address=10.77.0.1', `--data-dir=${directory}/core`])
    .waitFor('ready');
  const admin = readEnvironmentFile(readFileSync(join(directory, 'core/admin.env'), 'utf8')).variables;
  /** Runs a command as root of the cluster, and rejects if it fails. */
  const must = async (words: string): Promise<string> => {
    const { code, stderr, stdout } = await core.run([...rollcall, ...words.split(' '), '--dial-timeout=20s'], admin);
    if (code !== 0) throw new Error(`${words}: ${stdout}${stderr}`);
    return stdout;
  };
  const token = (await must('join-token create')).trim();
  const attach = async (node: string, number: number) => {
    const machine = await IsolatedMachine.create(t);
    await core.shell(`ip link add v${number} up master lan type veth peer name eth0 netns ${machine.pid}`);
    await machine.shell(`ip address add 10.77.0.${number}/24 dev eth0; ip link set eth0 up`);
    return {
      machine,
      host: [...rollcall, 'host', `--join=${token}`, `--node=${node}`, `--data-dir=${directory}/${node}`],
    };
  };

  const machines = new Map<string, IsolatedMachine>();
  const servers = new Map<string, Running>();
  const serve = async (id: string): Promise<void> => {
    servers.set(id, machines.get(id).start([process.execPath, '-e', server, id]));
    await servers.get(id).waitFor('ready');
  };
  for (const [id, number] of Object.entries(instanceHosts)) {
    const [{ host, machine }, files] = [await attach(id, number), join(directory, `${id}.d`)];
    const tags = [id === 'canary' ? id : 'stable'];
    mkdirSync(files);
    writeFileSync(
      join(files, 'web.json'),
      JSON.stringify({ service: 'web', id, port: 8080, tags, checks: [{ http: '/0' }] }),
    );
    machines.set(id, machine);
    await serve(id);
    await machine.start([...host, `--config-dir=${files}`]).waitFor('ready');
  }

  const { host, machine: client } = await attach('client', 2);
  await client.shell(`${rollcall.join(' ')} virtual setup --range=${range}`);
  const unit = await Unit.create(t, [
    ...client.prefix,
    ...host,
    '--dns-listen=127.0.0.1:53',
    `--virtual-range=${range}`,
  ]);
  await unit.start();
  await must('service wait web --count 3');
  return { client, unit, must, serve, serverOf: (id: InstanceId) => servers.get(id) };
}

export type Subnet = Awaited<ReturnType<typeof startSubnet>>;
