// A repository for dnf. Each RPM gets a signature of its own, and so does the index.

import { mkdtempDisposableSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathOf, run } from './programs.ts';
import type { SigningKey } from './signing-key.ts';

/** Signs and indexes the RPMs in `packages` below `root`. */
export function signForDnf(root: string, key: SigningKey): void {
  const rpms = readdirSync(join(root, 'packages')).map((name) => join(root, 'packages', name));
  // Debian's rpmsign would look for gpg2, which is in a package of its own.
  const macros = [`__gpg ${pathOf('gpg')}`, `_gpg_name ${key.fingerprint}`];
  run('rpmsign', [...macros.map((macro) => `--define=${macro}`), '--digest-algo=sha512', '--addsign', ...rpms]);
  requireAccepted(rpms, key);
  run('createrepo_c', ['--no-database', root]);
  const index = join(root, 'repodata/repomd.xml');
  key.sign('detach-sign', index, `${index}.asc`);
}

/** rpm understands fewer kinds of keys than gpg. */
function requireAccepted(rpms: readonly string[], key: SigningKey): void {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'rollcall-rpmdb-'));
  const database = temporary.path;
  const publicKey = join(database, 'key.asc');
  writeFileSync(publicKey, key.publicKey());
  run('rpmkeys', [`--dbpath=${database}`, '--import', publicKey]);
  // By default, a package without a signature would pass.
  run('rpmkeys', [`--dbpath=${database}`, '--define=_pkgverify_level all', '--checksig', ...rpms]);
}
