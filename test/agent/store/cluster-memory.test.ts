import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { openClusterMemory } from '../../../agent/store/cluster-memory.ts';
import { DataFiles } from '../../../agent/store/data-files.ts';
import { silentLogger as log } from '../../../common/log.ts';
import { realDisk } from '../../../common/runtime/disk/real-disk.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

test('saved endpoints that no client would accept are ignored', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'rollcall-cluster-memory-'));
  t.teardown(() => rm(directory, { recursive: true, force: true }));
  const files = new DataFiles({ random: seededRandom(1), directory, disk: realDisk, clock: new SimulatedClock(), log });
  const remembered = async (endpoint: string) => {
    const memory = { clusterId: '1f', endpoints: [endpoint], configured: [] };
    await writeFile(join(directory, 'cluster.json'), JSON.stringify(memory));
    return (await openClusterMemory(files, log)).last?.endpoints;
  };
  t.deepEqual(await remembered('http://m2:2379'), ['http://m2:2379']);
  t.is(await remembered('http:?/m2:2379'), undefined);
});
