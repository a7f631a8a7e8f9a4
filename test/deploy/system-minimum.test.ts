// The oldest system that docs, packages and messages admit is the one that the store needs.
// test/smoke/packages.test.ts does the same for all binaries of the archive.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { usersLibraryPath } from '../../bin/library-path.ts';
import { architectures } from '../../deploy/package/parts.ts';
import { explainLoadFailure } from '../../server/storage/rocksdb-errors.ts';
import { admittedGlibc, newestVersion, root } from './symbol-versions.ts';

/** The release of GCC that introduced GLIBCXX_3.4.N. */
const gccReleases: Readonly<Record<number, number>> = { 29: 11, 30: 12, 31: 13, 32: 13, 33: 14, 34: 15 };

test('docs, Debian package and error message name the libraries that the store needs', (t) => {
  const stores = architectures.map((architecture) =>
    readFileSync(join(root, `node_modules/rocksdb/prebuilds/linux-${architecture}/rocksdb-native.node`)),
  );
  const glibc = newestVersion('GLIBC_2', stores);
  const glibcxx = newestVersion('GLIBCXX_3.4', stores);
  const gcc = gccReleases[glibcxx];
  const textOf = (path: string): string => readFileSync(join(root, path), 'utf8');
  t.true(glibc <= 34, 'RHEL 9 has glibc 2.34');
  t.is(admittedGlibc(), glibc);
  for (const page of ['docs/install.md', 'docs/reference/packages.md'])
    t.true(textOf(page).includes(`GCC ${gcc} (\`GLIBCXX_3.4.${glibcxx}\`)`));
  t.true(textOf('deploy/package/debian-package.ts').includes(`libc6 (>= 2.${glibc}), libstdc++6 (>= ${gcc})`));
  const { message } = explainLoadFailure(new Error("version `GLIBC_2.29' not found"));
  t.true(message.includes(`glibc 2.${glibc} and the libstdc++ of GCC ${gcc}`));
});

test("child processes get the user's library path, without the launcher's entry", (t) => {
  const values = [undefined, '/r/lib', '/r/lib:/opt', '/r/lib64', '/opt:/r/lib'];
  t.deepEqual(
    values.map((value) => usersLibraryPath(value, '/r/lib')),
    [undefined, undefined, '/opt', '/r/lib64', '/opt:/r/lib'],
  );
});
