import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { refuseOlderLog } from '../../../server/storage/second-log.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';

test('a missing directory has no log, but one that cannot be read prevents the start', async (t) => {
  const [walDir, ownPath] = [temporaryDirectory(t), join(temporaryDirectory(t), 'wal')];
  await t.notThrowsAsync(refuseOlderLog(walDir, ownPath));
  symlinkSync(ownPath, ownPath);
  await t.throwsAsync(refuseOlderLog(walDir, ownPath), { message: /^cannot look for a log in .*ELOOP/ });
});
