// Many jobs that no other suite tunes for, each at two sizes beside Consul or etcd. The systems of a part run at the
// same time and take turns in each job, so that a busy moment of the machine meets them all.

import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { CertificateAuthority } from '../../harness/certificates.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { missingTools } from '../../harness/installed.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import { sizeOf } from '../breadth/contents.ts';
import type { Job } from '../breadth/job.ts';
import { measure, perform } from '../breadth/measuring.ts';
import { type Part, parts } from '../breadth/parts.ts';
import { type Place, portNames } from '../breadth/programs.ts';
import { allRows, type Figures, type Row, scale, summary } from '../breadth/summary.ts';
import { System } from '../breadth/system.ts';
import { Cleanup } from '../cleanup.ts';
import { consul, etcd, type Product } from '../products.ts';
import type { Report } from '../report.ts';
import { median } from '../statistics.ts';
import { type Run, type Suite, units } from '../suite.ts';

const titleOf = (job: string, product: string, size: string): string => `${job}: ${product}, ${size}`;

export const breadth: Suite = {
  name: 'breadth',
  title: 'processor time of one operation, for routes and commands',
  ceiling: false,
  isAlone: true,
  onlyWhenNamed: true,
  roundsMax: 1,
  limitMs: 2_400_000,
  tools: ['consul', 'etcd'],
  missing: () => missingTools('consul', 'etcd', 'etcdctl', 'openssl', 'bash'),
  tables: (report) => summary(rowsOf(report)),
  printed: (report) => [allRows(rowsOf(report)), ...summary(rowsOf(report))],
  async run(run: Run): Promise<void> {
    const isChosen = ({ name }: Job): boolean => run.jobs?.some((words) => name.includes(words)) ?? true;
    const chosen = parts.map((part) => ({ ...part, jobs: part.jobs.filter(isChosen) })).filter(({ jobs }) => jobs[0]);
    if (chosen.length === 0) throw new Error(`no job has one of these in its name: ${run.jobs?.join(', ')}`);
    const directory = temporaryDirectory(run.cleanup);
    const failures: string[] = [];
    for (const part of chosen) {
      const cleanup = new Cleanup();
      run.cleanup.teardown(() => cleanup.run());
      failures.push(...(await measurePart({ ...run, cleanup }, part, directory)));
      await cleanup.run();
    }
    if (failures.length > 0) throw new Error(`these jobs have failed: ${failures.join('; ')}`);
  },
};

/** A job that fails gets no figures, and the others go on. Returns the names of those that failed. */
async function measurePart(run: Run, part: Part, directory: string): Promise<string[]> {
  const sizes = Object.entries(run.quick ? { large: 1 / scale } : { usual: 1, large: scale });
  const interval = run.quick ? '1s' : '5s';
  const products = [run.product, { consul, etcd }[part.peer]];
  const systems = await Promise.all(
    sizes.flatMap(([size, factor]) =>
      products.map(async (product) => {
        const system = new System(
          await placeOf(product, part, directory),
          { ...sizeOf(factor), interval },
          run.cleanup,
        );
        await perform(part.filling, system);
        return { size, system };
      }),
    ),
  );
  const failures: string[] = [];
  for (const job of part.jobs) {
    console.error(`  ${job.name}`);
    const figures = new Map<string, number>();
    let title = '';
    try {
      for (const { size, system } of systems.filter(({ system }) => system.isOurs || !job.isAlone)) {
        title = titleOf(job.name, system.place.product.name, size);
        figures.set(title, await measure(job, system, run.quick));
      }
      for (const [line, figure] of figures) run.record(line, units.ms, figure);
    } catch (error) {
      const { message, cause = '' } = error as Error;
      console.error(`FAILED ${title}: ${message} ${cause}`);
      failures.push(job.name);
    }
  }
  return failures;
}

async function placeOf(product: Product, { peer, isSecured }: Part, parent: string): Promise<Place> {
  const directory = mkdtempSync(join(parent, `${product.name}-`));
  const free = await freePorts(portNames.length);
  const ports = Object.fromEntries(portNames.map((name, at) => [name, free[at]])) as Place['ports'];
  const authority = isSecured && (await CertificateAuthority.create(directory, 'ca'));
  const tls = authority && { ca: authority.cert, ...(await authority.issue('machine')) };
  return { product, peer, directory, ports, tls };
}

function rowsOf(report: Report): Row[] {
  const figuresOf = (job: string, product: string): Figures | undefined => {
    const lines = ['usual', 'large'].map((size) => report.line(titleOf(job, product, size)));
    const [usual, large] = lines.map((line) => line && median(line.samples.get('rollcall')!));
    return large === undefined ? undefined : { usual, large };
  };
  return parts.flatMap(({ peer, jobs }) =>
    jobs.flatMap(({ name, grows = false }) => {
      const ours = figuresOf(name, 'rollcall');
      return ours ? { name, peer, grows, ours, theirs: figuresOf(name, peer) } : [];
    }),
  );
}
