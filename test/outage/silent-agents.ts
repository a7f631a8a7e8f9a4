// The outage that empties other registries: five agents with twenty instances lose the cluster at
// the same moment. By hand, with the default TTL and a full minute of silence:
//
//     node test/outage/run-silent-agents.ts [--etcd]

import { eventually } from '../harness/eventually.ts';
import { freePort } from '../harness/free-ports.ts';
import { type Running, type Scope, startRollcall } from '../harness/rollcall.ts';
import { DnsAnswers } from './dns-answers.ts';
import { TestHost } from './test-host.ts';

const services = ['web', 'api', 'cart', 'mail', 'auth'] as const;
const hostCount = 5;

export interface OutageOptions {
  readonly endpoint: string;
  readonly leaseTtlSeconds: number;
  readonly silentMs: number;
}

export interface OutageReport {
  /** Answers that had fewer instances than there are, while all agents were silent. */
  readonly incomplete: readonly string[];
  readonly questions: number;
  /** From the kill of one host, and of everything, to the last answer with one of its instances. */
  readonly oneHostGoneMs: number;
  readonly allGoneMs: number;
  readonly dns: Running;
}

export async function silentAgents(t: Scope, options: OutageOptions): Promise<OutageReport> {
  const { endpoint, leaseTtlSeconds, silentMs } = options;
  const port = await freePort();
  const dns = await startRollcall(t, ['dns', `--endpoints=${endpoint}`, `--listen=127.0.0.1:${port}`]);
  const answers = new DnsAnswers(port);
  const hosts = await Promise.all(
    Array.from({ length: hostCount }, (_, host) =>
      TestHost.start(t, {
        name: `host-${host}`,
        endpoints: [endpoint],
        // Each service is missing on one host: four instances of five services.
        services: services.filter((_, service) => service !== host),
        leaseTtl: `${leaseTtlSeconds}s`,
      }),
    ),
  );
  const portsOn = (living: readonly TestHost[], service: string): string =>
    living
      .filter((host) => host.services.includes(service))
      .map((host) => host.portOf(service))
      .toSorted((a, b) => a - b)
      .join(' ');
  const answerOf = async (service: string): Promise<string> => (await answers.ports(service)).join(' ');
  const isExact = async (living: readonly TestHost[]): Promise<boolean> => {
    for (const service of services) if ((await answerOf(service)) !== portsOn(living, service)) return false;
    return true;
  };
  await eventually('all instances are answered', () => isExact(hosts));

  const expected = new Map(services.map((service) => [service, portsOn(hosts, service)]));
  const incomplete: string[] = [];
  let questions = 0;
  for (const host of hosts) host.freezeAgent();
  const startMs = performance.now();
  while (performance.now() - startMs < silentMs) {
    for (const service of services) {
      questions++;
      const answer = await answerOf(service);
      const atMs = Math.round(performance.now() - startMs);
      if (answer !== expected.get(service))
        incomplete.push(`${atMs} ms: ${service}: ${answer} of ${expected.get(service)}`);
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  for (const host of hosts) host.thawAgent();
  // Their leases are gone; each agent gets another one and registers again.
  await new Promise((resolve) => setTimeout(resolve, leaseTtlSeconds * 1000));
  await eventually('all agents are back', () => isExact(hosts));

  const [first, ...others] = hosts;
  const oneHostGoneMs = await timeUntil(
    () => first!.kill(),
    () => isExact(others),
  );
  const allGoneMs = await timeUntil(
    () => Promise.all(others.map((host) => host.kill())),
    () => isExact([]),
  );
  return { incomplete, questions, oneHostGoneMs, allGoneMs, dns };
}

async function timeUntil(cause: () => Promise<unknown>, effect: () => Promise<boolean>): Promise<number> {
  const startMs = performance.now();
  await cause();
  await eventually('the answers follow', effect);
  return Math.round(performance.now() - startMs);
}
