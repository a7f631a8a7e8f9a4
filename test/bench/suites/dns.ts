// The DNS responder beside dnsmasq, with the same names. dnsmasq has their addresses in a hosts
// file, which it looks up by hash; SRV records can only be options, which it searches as a list.
// Rollcall's registry changes meanwhile.

import { Resolver } from 'node:dns/promises';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { spawnProgram, temporaryDirectory } from '../../harness/rollcall.ts';
import { changeInBackground } from '../background-changes.ts';
import { each } from '../filling.ts';
import { scattered } from '../numbered.ts';
import { processSeconds } from '../processor-time.ts';
import { dnsmasq, limit, missingOf } from '../products.ts';
import { startCore, startRole } from '../roles.ts';
import { type Run, recordRate, type Suite } from '../suite.ts';
import { runTool } from '../tool.ts';

const names = 5_000;
/** Few, because each one slows down all of dnsmasq's answers in the mix. */
const srvNames = 100;
/** Each has two instances and a canary. dnsmasq has no splits, and returns all three addresses. */
const splitNames = 1_000;
/** More than any cache holds. */
const unknownNames = 100_000;
const registeringAtOnce = 100;
const seconds = 3;
/** Both have warm caches then, and Node has compiled what runs often. */
const unmeasuredSeconds = 3;
/** Sockets of dnsperf. Clients in the field have as many ports as queries. */
const clients = 32;

const domain = 'rollcall.internal';
const nameOf = (index: number): string => `s${index}.service.${domain}`;
const addressOf = (index: number): string => `10.0.${index >> 8}.${index & 255}`;
const splitNameOf = (index: number): string => `split${index}.service.${domain}`;
const splitAddressesOf = (index: number): string[] => [1, 2, 3].map((at) => `10.${at}.${index >> 8}.${index & 255}`);
const upTo = (length: number): number[] => Array.from({ length }, (_, index) => index);

interface Server {
  readonly port: number;
  readonly pid: number;
  readonly checkChanges?: () => void;
  readonly addSplitNames?: () => Promise<void>;
}

interface Queries {
  readonly title: string;
  readonly lines: readonly string[];
  readonly unknownShare: number;
}

export const dns: Suite = {
  name: 'dns',
  title: `${names} names over UDP`,
  ceiling: false,
  peer: dnsmasq,
  limit,
  limitMs: 300_000,
  missing: () => missingOf('dnsmasq', 'dnsperf'),
  async run(run: Run): Promise<void> {
    const { product } = run;
    const first = await (product === dnsmasq ? startDnsmasq(run, 0) : startResponder(run));
    const addresses = upTo(names).map((index) => `${nameOf(scattered(index, names))} A`);
    await measure(run, first, { title: `queries for ${names} names`, lines: addresses, unknownShare: 0 });
    const mixed = upTo(unknownNames).flatMap((index) => [
      `${nameOf(scattered(index, names))} A`,
      `${nameOf(scattered(index + 1_000, names))} AAAA`,
      `${nameOf(index % srvNames)} SRV`,
      `${nameOf(names + index)} A`,
    ]);
    const second = product === dnsmasq ? await startDnsmasq(run, srvNames) : first;
    await measure(run, second, { title: 'A, AAAA, SRV and unknown names', lines: mixed, unknownShare: 0.25 });
    const divided = upTo(splitNames).map((index) => `${splitNameOf(scattered(index, splitNames))} A`);
    const third = product === dnsmasq ? await startDnsmasq(run, 0, splitNames) : first;
    await third.addSplitNames?.();
    await measure(run, third, { title: `queries for ${splitNames} split names`, lines: divided, unknownShare: 0 });
    first.checkChanges?.();
  },
};

async function startResponder(run: Run): Promise<Server> {
  const port = await freePort();
  if (run.product === limit) return { port, pid: await startRole(run, ['dns', String(port)]) };
  const core = await startCore(run);
  const register = (index: number, port = 8080): Promise<unknown> =>
    core.register(`s${index}`, `s${index}-1`, { address: addressOf(index), port });
  await each(0, names, registeringAtOnce, async (index) => void (await register(index)));
  const pid = await startRole(run, ['dns', core.endpoints, `--listen=127.0.0.1:${port}`]);
  await knowsNames(port);
  await untilIdle(pid);
  const checkChanges = changeInBackground(run.cleanup, (count) => register(scattered(count, names), 9_000 + count));
  const addSplitNames = async (): Promise<void> => {
    await each(0, splitNames, registeringAtOnce, async (index) => {
      await core.setRules(`split${index}`, { split: [{ tag: 'canary', percent: 10 }] });
      for (const [at, address] of splitAddressesOf(index).entries()) {
        await core.register(`split${index}`, `${at}`, { address, port: 8080, tags: at === 0 ? ['canary'] : [] });
      }
    });
    await untilIdle(pid);
  };
  return { port, pid, checkChanges, addSplitNames };
}

/** The responder is also the keeper, which first indexes all names. On a slow machine, that outlasts the warm-up. */
function untilIdle(pid: number): Promise<unknown> {
  return eventually('the responder is idle', async () => {
    const before = processSeconds(pid);
    await sleep(1_000);
    return processSeconds(pid) - before < 0.1;
  });
}

async function startDnsmasq({ product, cleanup }: Run, srvCount: number, splitCount = 0): Promise<Server> {
  const hosts = join(temporaryDirectory(cleanup), 'hosts');
  const lines = upTo(names).map((index) => `${addressOf(index)} ${nameOf(index)}\n`);
  const divided = upTo(splitCount).flatMap((index) =>
    splitAddressesOf(index).map((it) => `${it} ${splitNameOf(index)}\n`),
  );
  writeFileSync(hosts, [...lines, ...divided].join(''));
  const port = await freePort();
  const { pid } = spawnProgram(cleanup, [
    product.command,
    '--keep-in-foreground',
    '--conf-file=/dev/null',
    '--pid-file=',
    '--user=',
    '--no-resolv',
    '--no-hosts',
    `--addn-hosts=${hosts}`,
    `--local=/${domain}/`,
    ...upTo(srvCount).map((index) => `--srv-host=${nameOf(index)},${nameOf(index)},8080`),
    `--port=${port}`,
    '--listen-address=127.0.0.1',
    '--bind-interfaces',
  ]);
  await knowsNames(port);
  return { port, pid };
}

async function knowsNames(port: number): Promise<void> {
  const resolver = new Resolver({ timeout: 1_000, tries: 1 });
  resolver.setServers([`127.0.0.1:${port}`]);
  for (const index of [0, names - 1])
    await eventually(`the server knows ${nameOf(index)}`, async () => {
      const [address] = await resolver.resolve4(nameOf(index)).catch(() => []);
      return address === addressOf(index);
    });
}

/** Throws unless exactly the known names were found. */
async function measure(run: Run, { port, pid }: Server, { title, lines, unknownShare }: Queries): Promise<void> {
  const { product, quick, cleanup } = run;
  const file = join(temporaryDirectory(cleanup), 'queries');
  writeFileSync(file, `${lines.join('\n')}\n`);
  const ask = (limitSeconds: number): Promise<string> => {
    const args = ['-s', '127.0.0.1', '-p', port, '-d', file, '-l', limitSeconds, '-c', clients].map(String);
    return runTool('dnsperf', args, { timeoutMs: (limitSeconds + 30) * 1_000, cleanup });
  };
  if (!quick) await ask(unmeasuredSeconds);
  const before = processSeconds(pid);
  const output = await ask(quick ? 1 : seconds);
  const figure = (pattern: RegExp): number => Number(pattern.exec(output)?.[1] ?? 0);
  const queries = figure(/Queries completed:\s+(\d+)/);
  const [found, unknown] = [figure(/NOERROR (\d+)/), figure(/NXDOMAIN (\d+)/)];
  const isRight = found + unknown === queries && Math.abs(unknown / queries - unknownShare) < 0.001;
  if (!isRight && product !== limit) throw new Error(`${found} of ${queries} queries found their name:\n${output}`);
  const microseconds = ((processSeconds(pid) - before) / queries) * 1e6;
  recordRate(run, title, { perSecond: figure(/Queries per second:\s+([\d.]+)/), microseconds });
}
