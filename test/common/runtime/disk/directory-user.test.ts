import { directoryUser } from '../../../../common/linux/directory-user.ts';
import { missingIsolation } from '../../../harness/isolated-machine.ts';
import { spawnProgram, temporaryDirectory } from '../../../harness/rollcall.ts';
import { testUnless } from '../../../harness/tools.ts';

testUnless(missingIsolation())('a container uses a directory only if its path leads to that directory', async (t) => {
  const directory = temporaryDirectory(t);
  const holdFile = async (before: string) => {
    const script = `${before}; exec 3> ${directory}/file; echo ready; exec sleep 600`;
    const holder = spawnProgram(t, ['unshare', '--mount', '--propagation=private', 'sh', '-ec', script]);
    await holder.waitFor('ready');
    return holder.pid;
  };

  await holdFile(`mount -t tmpfs tmpfs ${directory}`);
  t.is(directoryUser(directory), undefined);
  t.is(await holdFile('true'), directoryUser(directory));
});
