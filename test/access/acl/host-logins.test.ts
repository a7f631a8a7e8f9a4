import { existsSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { HostLogins } from '../../../access/acl/host-logins.ts';
import { silentLogger } from '../../../common/log.ts';
import type { Disk } from '../../../common/runtime/disk/disk.ts';
import { realDisk } from '../../../common/runtime/disk/real-disk.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { memoryDirectory } from '../../harness/rollcall.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { tokenRow } from './records.ts';

const token = (id: string) => ({ ...JSON.parse(tokenRow(id, { id })[1]), createRevision: 1, modRevision: 1 });

async function opened(t: ExecutionContext, dataDir: string, disk: Disk = realDisk) {
  const parts = { clock: new SimulatedClock(), random: seededRandom(1), log: silentLogger };
  const logins = new HostLogins({ ...parts, dataDir, disk, onEnd: () => {} });
  t.teardown(() => logins.close());
  await logins.start();
  return logins;
}

test('tokens and logouts outlive the process, and a host without any has no file', async (t) => {
  const directory = memoryDirectory(t);
  const first = await opened(t, directory);
  t.false(existsSync(join(directory, 'logins.log')));
  await Promise.all(['a', 'b'].map((id) => first.add(token(id))));
  await first.remove(['a']);
  await first.logOut('imported', () => true);

  const second = await opened(t, directory);

  t.deepEqual(second.all(), [token('b')]);
  t.deepEqual([second.tokenWith(token('a').digest), second.hasLoggedOut('imported')], [undefined, true]);
});

test('a change that the disk refuses has no effect, and works when the disk does', async (t) => {
  let isBroken = true;
  const refuse = () => Promise.reject(Object.assign(new Error('no space'), { code: 'ENOSPC' }));
  const disk: Disk = {
    ...realDisk,
    replace: (path, content) => (isBroken ? refuse() : realDisk.replace(path, content)),
    async open(path) {
      const file = await realDisk.open(path);
      return { ...file, write: (bytes, position) => (isBroken ? refuse() : file.write(bytes, position)) };
    },
  };
  const logins = await opened(t, memoryDirectory(t), disk);

  await t.throwsAsync(logins.add(token('a')), { code: 'ENOSPC' });
  t.is(logins.size, 0);
  isBroken = false;
  await logins.add(token('a'));
  isBroken = true;
  await t.throwsAsync(logins.remove(['a']), { code: 'ENOSPC' });
  t.is(logins.get('a')?.id, 'a');
});
