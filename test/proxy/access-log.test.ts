import { mkdtempSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { silentLogger } from '../../common/log.ts';
import { AccessLog } from '../../proxy/access-log.ts';
import { loggedPath } from '../../proxy/http/logged-path.ts';

test('only its owner may read the log, also after a rotation, and it has no values of queries', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'rollcall-access-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'access.log');
  const log = await AccessLog.open(path, silentLogger);
  renameSync(path, `${path}.1`);
  await log.reopen();
  log.write({ path: loggedPath('/login?code=hunter2&next=/home') });
  await log.close();
  t.deepEqual(
    [path, `${path}.1`].map((file) => statSync(file).mode & 0o777),
    [0o600, 0o600],
  );
  t.regex(readFileSync(path, 'utf8'), /^\{"path":"\/login\?code=[^&]*&next=[^/]*"\}\n$/);
  t.false(readFileSync(path, 'utf8').includes('hunter2'));
});
