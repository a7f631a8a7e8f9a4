// Proves the table of docs/reference/clients.md. The text of each cell selects its proof, so a cell that promises more
// or less than the program does fails, and so does a text that has no proof.

import type { ExecutionContext } from 'ava';
import { read } from '../../docs/project-files.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { testUnless } from '../../harness/tools.ts';
import { Unit } from '../../harness/unit.ts';
import { startEchoInstance } from './echo-instance.ts';
import { startHttpInstance, type TestClient, type TestInstance } from './http-instance.ts';
import { type TableClient, tableClients } from './table-clients.ts';
import { reaches, startXdsSite, type XdsSite } from './xds-site.ts';

/** Far beyond the five seconds that a drain gives to clients whose requests it cannot see. */
export const longRequestMs = 12_000;
const shortRequestMs = 1_000;
const endlessRequestMs = 600_000;

interface Trial {
  readonly t: ExecutionContext;
  readonly site: XdsSite;
  readonly client: TestClient;
  readonly kind: TableClient;
  /** Those that run. */
  readonly instances: TestInstance[];
  add(id: string, tag: string): Promise<void>;
}

const namesOf = (instances: readonly TestInstance[]): string[] => instances.map(({ name }) => name);

async function followsCanary({ client, site, t }: Trial): Promise<void> {
  await site.must('service split web canary=0');
  await reaches(client, ['a', 'b']);
  await site.must('service split web canary=10');
  await reaches(client, ['a', 'b', 'canary']);
  const { errors, instances } = await client.call(1_000);
  t.deepEqual(errors, []);
  // Six standard deviations for a client that chooses at random. Without the split, it would be 333.
  t.true(instances.canary! > 40 && instances.canary! < 165, JSON.stringify(instances));
}

async function followsZero({ client, site, t }: Trial): Promise<void> {
  await site.must('service split web canary=0');
  await eventually('no request at the canary', async () => !('canary' in (await client.call(200)).instances));
  const { errors, instances } = await client.call(300);
  t.deepEqual([Object.keys(instances).sort(), errors], [['a', 'b'], []]);
  await site.must('service split web canary=0 stable=0 --force');
  await eventually(
    'no request at any instance',
    async () => Object.keys((await client.call(20)).instances).length === 0,
  );
}

/** Drains the instance that has a request of this length, under a load of short ones, and then kills the instance. */
async function drainAndKill({ client, instances, site, t }: Trial, delayMs: number) {
  const slow = client.slowCall({ delayMs });
  const old = await eventually('the slow request is open', () => instances.find(({ open }) => open > 0));
  const load = client.load({ callers: 12, delayMs: shortRequestMs });
  await eventually('short requests are open too', () => old.open > 1);
  const { stderr } = await site.must(`service drain web ${old.name} --timeout 50s`);
  const { open } = old;
  await old.stop();
  instances.splice(instances.indexOf(old), 1);
  await goesOn(instances);
  t.deepEqual((await load.stop()).errors, []);
  return { open, lost: (await slow.report()).errors.length, isWarned: stderr.includes('cannot vouch') };
}

async function goesOn(instances: readonly TestInstance[]): Promise<void> {
  const finished = (): number => instances.reduce((sum, each) => sum + each.finished, 0);
  const before = finished();
  await eventually('further requests', () => finished() > before + 20);
}

/** No request fails during `restart`, and the client gets an instance that is registered afterwards. */
async function outlasts({ add, client, instances, t }: Trial, restart: () => Promise<void>): Promise<void> {
  const load = client.load({ delayMs: 20 });
  await goesOn(instances);
  await restart();
  await add('late', 'stable');
  await eventually('requests at the new instance', () => instances.at(-1)!.finished > 0);
  t.deepEqual((await load.stop()).errors, []);
}

/** By column and cell. */
const proofs: Readonly<Record<string, Record<string, (trial: Trial) => Promise<void>>>> = {
  'a canary of 10 %': { yes: followsCanary },
  'a share of zero': { yes: followsZero },
  'a drain that loses no request': {
    async yes(trial) {
      trial.t.deepEqual(await drainAndKill(trial, longRequestMs), { open: 0, lost: 0, isWarned: false });
    },
    async 'only short requests'(trial) {
      const isWarned = trial.kind.isWarnedOf === true;
      trial.t.deepEqual(await drainAndKill(trial, endlessRequestMs), { open: 1, lost: 1, isWarned });
    },
  },
  'a restart of the host': {
    yes: (trial) =>
      outlasts(trial, async () => {
        await trial.site.host.end('SIGTERM');
        // These take three seconds, in which a client that polls finds the host away.
        trial.t.deepEqual((await trial.client.call(30, { delayMs: 100 })).errors, []);
        await trial.site.startHost();
      }),
    async 'only under systemd'(trial) {
      const { client, instances, site, t } = trial;
      await site.host.end('SIGTERM');
      t.deepEqual((await client.call(5)).instances, {});
      const unit = await Unit.create(t, site.host.child.spawnargs);
      await unit.start();
      await reaches(client, namesOf(instances));
      await outlasts(trial, () => unit.restart());
    },
  },
};

/** The cells of the page's first table, without their links. */
export function clientTable(): { columns: string[]; rows: Map<string, string[]> } {
  const [table] = /^\|.*?\n\n/ms.exec(read('docs/reference/clients.md'))!;
  const lines = table
    .replace(/\[(.*?)\]\(.*?\)/g, '$1')
    .trim()
    .split('\n');
  const [head, , ...rows] = lines.map((line) => line.slice(2, -2).split(' | '));
  return { columns: head!.slice(1), rows: new Map(rows.map(([name, ...cells]) => [name!, cells])) };
}

async function startTrial(t: ExecutionContext, kind: TableClient): Promise<Trial> {
  const port = await freePort();
  const site = await startXdsSite(t, kind.flags?.(port));
  const instances: TestInstance[] = [];
  let hosts = 10;
  const add = async (id: string, tag: string): Promise<void> => {
    // Address records can tell instances apart only by their addresses.
    const host = `127.0.0.${++hosts}`;
    const instance = await (kind.speaksGrpc ? startEchoInstance(t, id, { host }) : startHttpInstance(t, id, host));
    instances.push(instance);
    await site.put('web', id, { address: host, port: instance.port, tags: [tag] });
  };
  for (const id of ['a', 'b', 'canary']) await add(id, id === 'canary' ? id : 'stable');
  return { t, site, kind, instances, add, client: await kind.start(t, { site, port, instances }) };
}

/** The rows of one file run at the same time, because they mostly wait. */
export function declareTableRows(file: TableClient['file']): void {
  const { columns, rows } = clientTable();
  for (const [name, kind] of Object.entries(tableClients).filter(([, kind]) => kind.file === file)) {
    testUnless(kind.missing)(`${name} does what the manual's table says`, async (t) => {
      const trial = await startTrial(t, kind);
      for (const [at, column] of columns.entries()) {
        const cell = rows.get(name)![at]!;
        t.log(`${column}: ${cell}`);
        const proof = proofs[column]?.[cell];
        if (proof === undefined) throw new Error(`nothing proves "${cell}" for ${column}`);
        await reaches(trial.client, namesOf(trial.instances));
        await proof(trial);
        await trial.site.run('service split web --remove');
      }
    });
  }
}
