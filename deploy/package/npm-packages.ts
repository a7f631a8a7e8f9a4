// The npm packages. `rollcall` has every role; npm adds the store for the user's platform to it.
// `rollcall-edge` is the same program without a store: enough for agent, run, dns, proxy and the
// client commands, and about a megabyte.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FileTree } from './file-tree.ts';
import { licenceTexts } from './licences.ts';
import { type Platform, type Program, platforms, storeFiles, storePackageName } from './program.ts';

export interface NpmPackage {
  readonly name: string;
  /** With the folder `package` that npm's archives have. */
  readonly files: FileTree;
}

interface Manifest {
  readonly version: string;
  readonly license: string;
  readonly engines: object;
  readonly dependencies: Readonly<Record<string, string>>;
}

export async function npmPackages(root: string, program: Program): Promise<NpmPackage[]> {
  const own = JSON.parse(await readFile(join(root, 'package.json'), 'utf8')) as Manifest;
  const { version, license, engines } = own;
  const stores = Object.fromEntries(platforms.map((platform) => [storePackageName(platform), version]));
  const launcher = await readFile(join(root, 'bin/rollcall'));
  const readme = await readFile(join(root, 'README.md'));
  const licences = await licenceTexts(root);
  const withProgram = (name: string, description: string, dependencies: object): NpmPackage => {
    const manifest = {
      name,
      version,
      description,
      license,
      type: 'module',
      bin: { rollcall: 'bin/rollcall' },
      engines,
      dependencies: { koffi: own.dependencies.koffi },
      optionalDependencies: dependencies,
    };
    const files = packed(manifest)
      .file('package/bin/rollcall', launcher, 0o755)
      .file('package/README.md', readme)
      .file('package/LICENSE', licences)
      .add('package/dist/program', program.modules);
    return { name, files };
  };
  const storePackage = async (platform: Platform): Promise<NpmPackage> => {
    const name = storePackageName(platform);
    const manifest = {
      name,
      version,
      description: `The store of Rollcall's core nodes (RocksDB) for ${platform.os} on ${platform.cpu}`,
      license,
      main: 'index.js',
      os: [platform.os],
      cpu: [platform.cpu],
      ...(platform.os === 'linux' ? { libc: ['glibc'] } : {}),
    };
    return {
      name,
      files: packed(manifest)
        .file('package/LICENSE', licences)
        .add('package', await storeFiles(root, platform)),
    };
  };
  return [
    withProgram('rollcall', 'Service discovery on an etcd v3 core: server, agent, DNS, proxy', stores),
    withProgram('rollcall-edge', 'Rollcall without its server: agent, DNS, proxy and client commands', {}),
    ...(await Promise.all(platforms.map(storePackage))),
  ];
}

function packed(manifest: object): FileTree {
  return new FileTree().file('package/package.json', `${JSON.stringify(manifest, undefined, 2)}\n`);
}
