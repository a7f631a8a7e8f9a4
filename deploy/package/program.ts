// The program as every package contains it: the bundled modules, and the native libraries as
// packages of their own, one for each platform. So an installation has only what its platform
// needs.

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { build, type Plugin } from 'esbuild';
import { programFiles, unbundled } from '../../bin/bundle.ts';
import { FileTree } from './file-tree.ts';

export interface Platform {
  /** As in `process.platform` and `process.arch`. */
  readonly os: 'linux' | 'darwin' | 'win32';
  readonly cpu: 'x64' | 'arm64';
}

/** Those for which the RocksDB binding has a library. */
export const platforms: readonly Platform[] = (['linux', 'darwin', 'win32'] as const).flatMap((os) =>
  (['x64', 'arm64'] as const).map((cpu) => ({ os, cpu })),
);

export function storePackageName({ os, cpu }: Platform): string {
  return `rollcall-store-${os}-${cpu}`;
}

/** In the packages, the RocksDB binding is in the package of the platform. */
const storeOfPlatform: Plugin = {
  name: 'store of the platform',
  setup(bundler) {
    bundler.onResolve({ filter: /^rocksdb$/ }, () => ({ path: 'rocksdb', namespace: 'store' }));
    bundler.onLoad({ filter: /.*/, namespace: 'store' }, () => ({
      contents: "export default require('rollcall-store-' + process.platform + '-' + process.arch);",
    }));
  },
};

export interface Program {
  /** `main.js` and the modules and threads that it loads. */
  readonly modules: FileTree;
}

export async function bundledProgram(): Promise<Program> {
  const files = await programFiles({
    sourcemap: false,
    external: unbundled,
    plugins: [storeOfPlatform],
  });
  const modules = new FileTree();
  for (const { name, contents } of files) modules.file(name, contents);
  // The dashboard's page, as `npm run build` made it.
  const page = join(import.meta.dirname, '../../dist/program/ui');
  for (const name of await readdir(page)) modules.file(`ui/${name}`, await readFile(join(page, name)));
  return { modules };
}

/** The files of the npm package with the RocksDB binding for one platform. */
export async function storeFiles(root: string, { os, cpu }: Platform): Promise<FileTree> {
  const binding = join(root, 'node_modules/rocksdb');
  const { outputFiles } = await build({
    entryPoints: [join(binding, 'index.js')],
    bundle: true,
    write: false,
    format: 'cjs',
    platform: 'node',
    target: 'node26',
    logLevel: 'warning',
    plugins: [
      {
        name: 'native library',
        setup(bundler) {
          bundler.onLoad({ filter: /rocksdb[\\/]binding\.js$/ }, () => ({
            contents: "module.exports = require('./rocksdb.node');",
          }));
          bundler.onResolve({ filter: /\.node$/ }, ({ path }) => ({ path, external: true }));
        },
      },
    ],
  });
  const tree = new FileTree().file('index.js', Buffer.from(outputFiles[0]!.contents));
  const prebuilt = join(binding, 'prebuilds', `${os}-${cpu}`);
  const library = (await readdir(prebuilt)).find((name) => name.endsWith('.node'));
  if (library === undefined) throw new Error(`the RocksDB binding has no library for ${os}-${cpu}`);
  return tree.file('rocksdb.node', await readFile(join(prebuilt, library)), 0o755);
}
