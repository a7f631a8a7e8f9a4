import { join } from 'node:path';
import test from 'ava';
import { withinDescriptors } from '../../../../common/port/listener/descriptor-limit.ts';
import { execute } from '../../../harness/rollcall.ts';

test('a port is full while the process still has file descriptors', async (t) => {
  const module = join(import.meta.dirname, '..', '..', '..', '..', 'common', 'port', 'listener', 'descriptor-limit.js');
  const print = `import(${JSON.stringify(module)}).then((it) => console.log(it.withinDescriptors(10000)))`;
  const { stdout } = await execute('sh', ['-c', `ulimit -n 256; exec "$0" -e '${print}'`, process.execPath]);
  // Without /proc, the limit is unknown.
  t.is(stdout.trim(), process.platform === 'linux' ? '192' : '10000');
  t.is(withinDescriptors(1), 1);
});
