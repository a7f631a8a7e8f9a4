// Single sign-on with a real Dex, in Chromium.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { closeBrowser, openPage } from '../../harness/browser.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { foundCluster } from '../../harness/joined-cluster.ts';
import { spawnProgram, temporaryDirectory } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';
import { client, laptop, loginLine, pageOf, setProvider } from './people.ts';
import { dexProgram, dexTools } from './provider-downloads.ts';

test.after.always(closeBrowser);

withTools('chromium', ...dexTools)('a group of Dex gives a role', async (t) => {
  t.timeout(600_000);
  const [[core], [port]] = [await foundCluster(t, 1), await freePorts(1)];
  const [issuer, file] = [`http://localhost:${port}/dex`, join(temporaryDirectory(t), 'dex.json')];
  const settings = {
    issuer,
    storage: { type: 'memory' },
    web: { http: `127.0.0.1:${port}` },
    staticClients: [{ ...client, name: 'Rollcall', redirectURIs: [pageOf(core)] }],
    // It stands for a directory, and signs everybody in as one person of the group `authors`.
    connectors: [{ type: 'mockCallback', id: 'directory', name: 'Directory' }],
  };
  writeFileSync(file, JSON.stringify(settings));
  const dex = spawnProgram(t, [await dexProgram(), 'serve', file]);
  await eventually(
    dex.output,
    async () => (await fetch(`${issuer}/keys`).catch(() => undefined))?.ok === true,
    120_000,
  );

  await t.throwsAsync(setProvider(t, core, issuer, { secret: 'wrong' }), { message: /it says invalid_client/ });
  await setProvider(t, core, issuer);
  await core.run('access', 'grant', '--group=authors', 'editor:shop/');
  const { page } = await openPage(t, pageOf(core), { ignoreHTTPSErrors: true });
  await page.getByRole('button', { name: 'Sign in with localhost' }).click();
  await page.getByRole('button', { name: 'Grant Access' }).click();

  t.regex(await laptop(t).must(await loginLine(page)), /as kilgore@kilgore.trout \(editor:shop\/\)/);
});
