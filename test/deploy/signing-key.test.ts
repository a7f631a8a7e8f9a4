// When a key stops vouching for the repository, with the real gpg.

import { join } from 'node:path';
import { withTools } from '../harness/tools.ts';
import { Maintainer } from './maintainer.ts';

const module = join(import.meta.dirname, '../../deploy/repository/signing-key.ts');

withTools('gpg')('a key expires with its primary key, or with the subkey that signs', async (t) => {
  t.timeout(120_000);
  const maintainer = new Maintainer(t);
  const gpg = (year: number, args: string) =>
    maintainer.shell(`gpg --batch --passphrase= --faked-system-time=${year}0101T000000 ${args}`);
  const read = (field: string) =>
    maintainer.shell(`"$NODE" -p 'new (require("${module}").SigningKey)("owner").${field}'`, {
      NODE: process.execPath,
    });
  await gpg(2020, '--quick-generate-key owner ed25519 sign never');
  const fingerprint = (await read('fingerprint')).trim();
  const expiryAfter = async (year: number, command: string, args: string) => {
    await gpg(year, `--quick-${command} ${fingerprint} ${args}`);
    return (await read('expires?.slice(0, 4)')).trim();
  };

  t.is(await expiryAfter(2021, 'add-key', 'cv25519 encr 2070-06-01'), 'undefined');
  t.is(await expiryAfter(2022, 'add-key', 'ed25519 sign 2080-06-01'), '2080');
  t.is(await expiryAfter(2023, 'add-key', 'ed25519 sign 2090-06-01'), '2090');
  t.is(await expiryAfter(2024, 'add-key', 'ed25519 sign 2024-06-01'), '2090');
  t.is(await expiryAfter(2025, 'set-expire', '2085-06-01'), '2085');
});
