// Chaos: agents, DNS responders, proxies and core members are killed, paused and cut off while
// instances come and go. Then everything works again, and every answer must be exact: each instance
// that runs, and no other. By hand, for five minutes:
//
//     node test/outage/run-chaos.ts --seconds 300

import { connect } from 'node:net';
import { seededRandom } from '../../common/runtime/random.ts';
import { TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';
import { FaultLink } from '../harness/fault-link.ts';
import { freePort, freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, type Scope } from '../harness/rollcall.ts';
import { DnsAnswers } from './dns-answers.ts';
import { Program } from './program.ts';
import { UnsteadyProcess } from './unsteady-process.ts';

export interface ChaosOptions {
  readonly seed: number;
  readonly seconds: number;
  readonly agents: number;
  readonly instances: number;
  /** Faults last up to this long. */
  readonly faultMaxMs: number;
  readonly note: (line: string) => unknown;
}

/** Something that can go wrong and be repaired. */
interface Fault {
  readonly name: string;
  begin(): void | Promise<void>;
  end(): void | Promise<void>;
}

interface Victim {
  readonly faults: readonly Fault[];
  isHurt: boolean;
  /** At most one of a group is hurt at a time: a majority of the core must work. */
  readonly group?: string;
}

const instancesPerService = 10;
/** A service with an instance on every host that never stops: its answer must never be empty. */
const rock = 'rock';
const faultEveryMs = 1_200;
const changeEveryMs = 60;

export async function chaos(t: Scope, options: ChaosOptions): Promise<void> {
  const { seed, seconds, agents, instances, faultMaxMs, note } = options;
  const random = seededRandom(seed);
  const victims: Victim[] = [];
  // An address that clients must ignore, so that each of them uses the links that can be cut.
  const core = await TestCluster.prepare(t, 3);
  await Promise.all(
    core.members.map((member) =>
      core.startMember(member, [`--advertise-client-urls=http://0.0.0.0:${new URL(member.endpoint).port}`]),
    ),
  );
  for (const member of core.members) {
    victims.push({ isHurt: false, group: 'core', faults: memberFaults(core, member.name) });
  }
  const client = async (name: string, args: readonly string[]): Promise<UnsteadyProcess> => {
    const links = await Promise.all(
      core.members.map(({ endpoint }) => FaultLink.start(t, Number(new URL(endpoint).port))),
    );
    const endpoints = links.map(({ endpoint }) => endpoint).join(',');
    const process = new UnsteadyProcess(t, name, [...args, `--endpoints=${endpoints}`]);
    await process.start();
    victims.push({ isHurt: false, faults: [...processFaults(process), ...linkFaults(name, links)] });
    return process;
  };

  const programs: Program[] = [];
  const services = Array.from({ length: Math.ceil(instances / instancesPerService) }, (_, index) => `s${index}`);
  const hosts = await Promise.all(
    Array.from({ length: agents }, async (_, index) => {
      const port = await freePort();
      const home = ['--node', `host-${index}`, '--advertise=127.0.0.1', `--data-dir=${memoryDirectory(t)}`];
      await client(`agent ${index}`, ['agent', ...home, `--http-addr=127.0.0.1:${port}`]);
      return `http://127.0.0.1:${port}`;
    }),
  );
  for (const [index, agent] of hosts.entries())
    programs.push(new Program({ service: rock, id: `rock-${index}`, agent }));
  for (let index = 0; index < instances; index++) {
    const service = services[index % services.length]!;
    programs.push(new Program({ service, id: `${service}-${index}`, agent: hosts[random.below(agents)]! }));
  }
  t.teardown(() => {
    for (const program of programs) program.end();
  });
  const [dnsA, dnsB, proxyPort, ...routePorts] = await freePorts(6);
  const routed = [rock, ...services].slice(0, routePorts.length);
  const responders = [
    { process: await client('dns A', ['dns', `--listen=127.0.0.1:${dnsA}`]), answers: new DnsAnswers(dnsA!) },
    { process: await client('dns B', ['dns', `--listen=127.0.0.1:${dnsB}`]), answers: new DnsAnswers(dnsB!) },
  ];
  const routes = routed.map((service, index) => `--route=127.0.0.1:${routePorts[index]}=${service}`);
  await client('proxy', ['proxy', `--listen-addr=127.0.0.1:${proxyPort}`, ...routes]);
  for (const program of programs) program.start();
  const [steady, unsteady] = [programs.slice(0, agents), programs.slice(agents)];
  await Promise.all(steady.map((program) => program.settled));
  await eventually('the steady service is answered', async () => {
    for (const { answers } of responders) if ((await answers.ports(rock)).length < agents) return false;
    return true;
  });

  const endMs = performance.now() + seconds * 1000;
  const repairs: Promise<void>[] = [];
  const failures: unknown[] = [];
  const lost: string[] = [];
  let nextFaultMs = 0;
  let changes = 0;
  while (performance.now() < endMs && failures.length === 0) {
    const program = unsteady[random.below(unsteady.length)]!;
    const step = random.below(5);
    changes++;
    if (program.port === 0) program.start();
    else if (step === 0) program.crash();
    else program.stop();
    if (performance.now() > nextFaultMs) {
      nextFaultMs = performance.now() + faultEveryMs;
      const victim = victims[random.below(victims.length)]!;
      const isSpared = victims.some(({ group, isHurt }) => isHurt && group !== undefined && group === victim.group);
      if (!victim.isHurt && !isSpared) {
        const fault = victim.faults[random.below(victim.faults.length)]!;
        const repair = hurt(victim, fault, { durationMs: 500 + random.below(faultMaxMs), note });
        // A process that does not start again ends the test only here, so that the others end, too.
        repairs.push(repair.catch((error: unknown) => void failures.push(error)));
      }
    }
    for (const { process, answers } of responders) {
      if (!process.isUp) continue;
      // An error is no answer: a responder that has just started may not know the registry yet.
      const ports = await answers.ports(rock).catch(() => undefined);
      if (ports?.length === 0) lost.push(`${process.name}: no answer for ${rock}`);
    }
    await new Promise((resolve) => setTimeout(resolve, changeEveryMs));
  }
  await Promise.all(repairs);
  if (failures.length > 0) throw failures[0];
  note(`${changes} changes; everything works again`);
  await Promise.all(programs.map((program) => program.settled));
  const running = (service: string): string =>
    programs
      .filter(({ place, port }) => place.service === service && port !== 0)
      .map(({ port }) => port)
      .toSorted((a, b) => a - b)
      .join(' ');
  let wrong: string[] = [];
  await eventually(
    () => `every answer is exact:\n${wrong.join('\n')}`,
    async () => {
      wrong = [];
      const compare = (who: string, service: string, ports: readonly number[]): void => {
        const answer = [...new Set(ports)].toSorted((a, b) => a - b).join(' ');
        if (answer !== running(service)) wrong.push(`${who}: ${service}: [${answer}] instead of [${running(service)}]`);
      };
      for (const service of [rock, ...services]) {
        for (const { process, answers } of responders) compare(process.name, service, await answers.ports(service));
        for (const [index, agent] of hosts.entries()) {
          compare(`agent ${index}`, service, await portsByAgent(agent, service));
        }
      }
      for (const [index, service] of routed.entries()) {
        compare('proxy', service, await portsByProxy(routePorts[index]!, 4 * instancesPerService));
      }
      return wrong.length === 0;
    },
  );
  if (lost.length > 0) throw new Error(`empty answers:\n${lost.join('\n')}`);
}

async function hurt(
  victim: Victim,
  fault: Fault,
  { durationMs, note }: { readonly durationMs: number; readonly note: (line: string) => unknown },
): Promise<void> {
  victim.isHurt = true;
  note(`${fault.name} for ${durationMs} ms`);
  await fault.begin();
  await new Promise((resolve) => setTimeout(resolve, durationMs));
  await fault.end();
  victim.isHurt = false;
}

function processFaults(process: UnsteadyProcess): Fault[] {
  const { name } = process;
  return [
    { name: `${name}: killed`, begin: () => process.end('SIGKILL'), end: () => process.start() },
    { name: `${name}: stopped`, begin: () => process.end('SIGTERM'), end: () => process.start() },
    { name: `${name}: paused`, begin: () => process.pause(), end: () => process.resume() },
  ];
}

function linkFaults(name: string, links: readonly FaultLink[]): Fault[] {
  const heal = (): void => {
    for (const link of links) link.heal();
  };
  const all = (act: (link: FaultLink) => void) => (): void => {
    for (const link of links) act(link);
  };
  return [
    { name: `${name}: cut off silently`, begin: all((link) => link.silence()), end: heal },
    { name: `${name}: refused by the cluster`, begin: all((link) => link.refuse()), end: heal },
  ];
}

function memberFaults(core: TestCluster, name: string): Fault[] {
  const member = core.members.find((each) => each.name === name)!;
  const advertised = `--advertise-client-urls=http://0.0.0.0:${new URL(member.endpoint).port}`;
  return [
    {
      name: `core ${name}: killed`,
      begin: async () => void (await member.process?.end('SIGKILL')),
      end: () => core.startMember(member, [advertised]),
    },
    {
      name: `core ${name}: paused`,
      begin: () => member.process?.kill('SIGSTOP'),
      end: () => member.process?.kill('SIGCONT'),
    },
  ];
}

async function portsByAgent(agent: string, service: string): Promise<readonly number[]> {
  const response = await fetch(`${agent}/v1/health/service/${service}?passing`);
  const entries = (await response.json()) as readonly { readonly Service: { readonly Port: number } }[];
  return entries.map(({ Service }) => Service.Port);
}

/** Each instance says its own port. */
async function portsByProxy(port: number, connections: number): Promise<readonly number[]> {
  const ports: number[] = [];
  for (let count = 0; count < connections; count++) {
    const text = await new Promise<string>((resolve) => {
      let received = '';
      const socket = connect(port, '127.0.0.1');
      socket.on('data', (chunk) => {
        received += chunk;
      });
      socket.on('error', () => {});
      socket.on('close', () => resolve(received));
    });
    if (text !== '') ports.push(Number(text));
  }
  return ports;
}
