// Proves the rows of the manual's table of clients for ordinary programs, with default settings. The text of each cell
// selects its proof, as for the other rows (proxy/xds/client-table.ts). Rows with the same text run at the same time.

import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { eventually } from '../harness/eventually.ts';
import { missingIsolation } from '../harness/isolated-machine.ts';
import { execute, type Running, temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { clientTable, longRequestMs } from '../proxy/xds/client-table.ts';
import { getaddrinfoSource, ordinaryClients } from './ordinary-clients.ts';
import { type Subnet, startSubnet } from './subnet.ts';

interface Trial {
  readonly t: ExecutionContext;
  readonly subnet: Subnet;
  /** Starts each client of these rows. */
  start(count: number, delayMs?: number): Map<string, Running>;
}

const linesOf = ({ stdout }: Running): string[] => stdout.split('\n').slice(0, -1);
const errorsOf = (client: Running): string[] => linesOf(client).filter((line) => line.startsWith('error'));

/** What each client has printed, by its row. */
async function call({ start }: Trial, count: number): Promise<[string, string[]][]> {
  const clients = start(count);
  await Promise.all(clients.values().map(({ ended }) => ended));
  return Array.from(clients, ([row, client]) => [row, linesOf(client)]);
}

/** Waits until each client gets all of `wanted`, and nothing but those and `allowed`. */
async function reach(trial: Trial, wanted: readonly string[], allowed: readonly string[] = []): Promise<void> {
  let seen: string[][] = [];
  await eventually(
    () => `every client reaches ${wanted}: ${seen.join('; ')}`,
    async () => {
      seen = (await call(trial, 60)).map(([, lines]) => [...new Set(lines.map((line) => line.split(':')[0]))]);
      return seen.every((names) => `${names.filter((it) => !allowed.includes(it)).sort()}` === `${wanted}`);
    },
  );
}

/** glibc prefers the closer one of `a` and `b`, so only their sum is known. */
const stable = ['a', 'b'];

/** The limits are six standard deviations for a client that chooses at random. */
async function canaryGets(trial: Trial, min: number, max: number): Promise<void> {
  await trial.subnet.must('service split web canary=0');
  await reach(trial, [], stable);
  await trial.subnet.must('service split web canary=10');
  await reach(trial, ['canary'], stable);
  for (const [row, lines] of await call(trial, 1_000)) {
    const count = (names: readonly string[]) => lines.filter((line) => names.includes(line)).length;
    trial.t.is(count([...stable, 'canary']), 1_000, row);
    trial.t.true(count(['canary']) > min && count(['canary']) < max, `${row}: ${count(['canary'])}`);
  }
}

async function followsZero(trial: Trial): Promise<void> {
  await trial.subnet.must('service split web canary=0');
  await reach(trial, [], stable);
  for (const [row, lines] of await call(trial, 300)) {
    trial.t.is(lines.filter((line) => stable.includes(line)).length, 300, row);
  }
  await trial.subnet.must('service split web canary=0 stable=0 --force');
  await reach(trial, ['error']);
}

/** Resolves when each client has made some more requests. */
async function goesOn(load: Map<string, Running>): Promise<void> {
  const before = new Map(load.values().map((client) => [client, linesOf(client).length]));
  await eventually('further requests', () =>
    before.entries().every(([client, count]) => linesOf(client).length > count + 2),
  );
}

/** Drains the instance that has a request of this length from each client, under a load of short ones, and kills it. */
async function drainAndKill(trial: Trial, delayMs: number, expected: RegExp): Promise<void> {
  const { start, subnet, t } = trial;
  await subnet.must('service split web canary=0');
  await subnet.must('service drain web b');
  await reach(trial, ['a']);
  const [old, slow, load] = [subnet.serverOf('a'), start(1, delayMs), start(10_000, 500)];
  await eventually('the slow requests', () => old.stdout.split(`/${delayMs}\n`).length > slow.size);
  await goesOn(load);
  await subnet.must('service drain web b --undo');
  await subnet.must('service drain web a --timeout 50s');
  await old.end('SIGKILL');
  await goesOn(load);
  for (const [row, client] of load) {
    await Promise.all([client.end('SIGKILL'), slow.get(row).ended]);
    t.deepEqual(errorsOf(client), [], row);
    t.regex(slow.get(row).stdout, expected, row);
  }
  await subnet.serve('a');
  await subnet.must('service drain web a --undo');
  await subnet.must('service wait web --count 3');
}

async function needsSystemd(trial: Trial): Promise<void> {
  const { start, subnet, t } = trial;
  // The requests are long, because a server that closes an idle connection may meet the next request on it.
  const load = start(10_000, 500);
  await goesOn(load);
  await subnet.unit.restart();
  await goesOn(load);
  for (const [row, client] of load) {
    await client.end('SIGKILL');
    t.deepEqual(errorsOf(client), [], row);
  }
  await subnet.unit.stop();
  for (const [row, lines] of await call(trial, 1)) t.regex(lines.join(), /^error/, row);
}

/** By column and cell. */
const proofs: Readonly<Record<string, Record<string, (trial: Trial) => Promise<void>>>> = {
  'a canary of 10 %': {
    yes: (trial) => canaryGets(trial, 40, 165),
    'no, an equal share': (trial) => canaryGets(trial, 240, 425),
  },
  'a share of zero': { yes: followsZero },
  'a drain that loses no request': {
    yes: (trial) => drainAndKill(trial, longRequestMs, /^a\n/),
    'only short requests': (trial) => drainAndKill(trial, 600_000, /^error/),
  },
  'a restart of the host': { 'only under systemd': needsSystemd },
};

testUnless(missingIsolation('gcc', 'musl-gcc', 'python3'))(
  "ordinary clients in one subnet do what the manual's table says, with default settings",
  async (t) => {
    t.timeout(600_000);
    const [directory, { columns, rows }] = [temporaryDirectory(t), clientTable()];
    for (const compiler of ['gcc', 'musl-gcc']) {
      t.like(await execute(compiler, ['-o', join(directory, compiler), getaddrinfoSource]), { code: 0 });
    }
    const subnet = await startSubnet(t);
    for (const [at, column] of columns.entries()) {
      for (const [cell, clients] of Map.groupBy(
        Object.entries(ordinaryClients(directory)),
        ([row]) => rows.get(row)[at],
      )) {
        t.log(`${column}: ${cell}`);
        const proof = proofs[column]?.[cell];
        if (proof === undefined) throw new Error(`nothing proves "${cell}" for ${column}`);
        const start = (count: number, delayMs = 0) =>
          new Map(clients.map(([row, argv]) => [row, subnet.client.start([...argv, `${count}`, `${delayMs}`])]));
        await reach({ t, subnet, start }, [], [...stable, 'canary']);
        await proof({ t, subnet, start });
        await subnet.must('service split web canary=10');
      }
    }
  },
);
