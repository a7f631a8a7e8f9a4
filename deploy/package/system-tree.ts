// The files of an installed host: the program with its own Node.js below /usr/lib/rollcall, units,
// settings, manual page and completion. The Debian package, the RPM, the archive and the image are
// made of this tree.

import { execFileSync } from 'node:child_process';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { stripped } from './elf.ts';
import { FileTree } from './file-tree.ts';
import { licenceTexts } from './licences.ts';
import { manualPage } from './manual-page.ts';
import { guardFlags, hostFlags, nodeFlag, serverFlags } from './node-flag.ts';
import type { Architecture, Parts } from './parts.ts';
import { type Program, storeFiles, storePackageName } from './program.ts';

export const home = 'usr/lib/rollcall';
const documentation = 'usr/share/doc/rollcall';

/** Finds its files wherever the tree was unpacked. bin/library-path.ts takes the variable back. */
const launcher = `#!/bin/sh
self=$(readlink -f "$0") && home=\${self%/bin/*} || exit
export LD_LIBRARY_PATH="$home/lib\${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
[ "$1" = server ] && flag='${serverFlags.join(' ')}' || flag=
case "$1" in host | agent | dns | proxy) flag='${hostFlags.join(' ')}' ;; esac
case "$1 $2" in 'guard '* | 'virtual maintain') flag='${guardFlags.join(' ')}' ;; esac
exec "$home/bin/node" ${nodeFlag} $flag "$home/program/main.js" "$@"
`;

/** What the program needs at run time, without settings and documentation. */
export async function programTree(
  root: string,
  parts: Parts,
  { modules }: Program,
  architecture: Architecture,
): Promise<FileTree> {
  const platform = { os: 'linux', cpu: architecture } as const;
  const manifest = { name: 'rollcall', type: 'module' };
  const node = await parts.node(architecture);
  const koffi = await parts.locked('koffi');
  const koffiNative = `@koromix/koffi-linux-${architecture}`;
  const isForGlibc = (path: string): boolean => !path.startsWith('musl');
  return new FileTree()
    .file(`${home}/package.json`, `${JSON.stringify(manifest)}\n`)
    .file(`${home}/bin/node`, stripped(node.read('bin/node')), 0o755)
    .file(`${home}/bin/rollcall`, launcher, 0o755)
    .add(`${home}/program`, modules)
    .add(`${home}/node_modules/${storePackageName(platform)}`, await storeFiles(root, platform))
    .add(
      `${home}/node_modules/koffi`,
      koffi.select((path) =>
        /^(package\.json|index\.c?js|src\/koffi\/(index|src\/static)\.c?js)$/.test(path) ? path : undefined,
      ),
    )
    .add(
      `${home}/node_modules/${koffiNative}`,
      (await parts.locked(koffiNative)).select((path) => (isForGlibc(path) ? path : undefined)),
    );
}

export async function systemTree(
  root: string,
  parts: Parts,
  program: Program,
  architecture: Architecture,
): Promise<FileTree> {
  const tree = (await programTree(root, parts, program, architecture)).link(
    'usr/bin/rollcall',
    '../lib/rollcall/bin/rollcall',
  );
  tree.file(`${home}/lib/libatomic.so.1`, await parts.libatomic(architecture), 0o755);
  const read = (path: string): Promise<Buffer> => readFile(join(root, path));
  for (const unit of await readdir(join(root, 'deploy/systemd'))) {
    tree.file(`usr/lib/systemd/system/${unit}`, await read(`deploy/systemd/${unit}`));
  }
  for (const name of await readdir(join(root, 'deploy/env'))) {
    if (!name.startsWith('rollcall')) continue;
    // They take tokens and passwords, and systemd reads them as root.
    tree.file(`etc/rollcall/${name}`, await read(`deploy/env/${name}`), 0o640);
  }
  tree.directory('etc/rollcall/services');
  tree.file('usr/share/rollcall/service-definition.json', await read('deploy/schema/service-definition.json'));
  tree.file('usr/share/rollcall/service-settings.json', await read('deploy/schema/service-settings.json'));
  tree.file('usr/lib/sysusers.d/rollcall.conf', await read('deploy/package/sysusers.conf'));
  tree.file('usr/lib/udev/rules.d/86-rollcall.rules', await read('deploy/package/links.rules'));
  tree.file('usr/lib/NetworkManager/conf.d/86-rollcall.conf', await read('deploy/package/links.conf'));
  for (const [shell, path] of completions) {
    tree.file(path, execFileSync(process.execPath, [join(root, 'bin/rollcall'), 'completion', shell]));
  }
  for (const page of (await readdir(join(root, 'docs'), { recursive: true })).sort()) {
    if (/\.(?:md|svg|json|js|sh|service|yaml)$/.test(page))
      tree.file(`${documentation}/docs/${page}`, await read(`docs/${page}`));
  }
  for (const folder of ['prometheus', 'grafana', 'kubernetes']) {
    for (const name of await readdir(join(root, 'deploy', folder))) {
      tree.file(`${documentation}/deploy/${folder}/${name}`, await read(`deploy/${folder}/${name}`));
    }
  }
  tree.file(`${documentation}/README.md`, await read('README.md'));
  tree.file(`${documentation}/changelog.gz`, gzipSync(await read('CHANGELOG.md'), { level: 9 }));
  await addCopyright(tree, { root, parts, architecture });
  return tree.file('usr/share/man/man1/rollcall.1.gz', gzipSync(await manualPage(), { level: 9 }));
}

interface Sources {
  readonly root: string;
  readonly parts: Parts;
  readonly architecture: Architecture;
}

/** Writes the licences of the program, of Node.js with libatomic, and of the other parts with these ids. */
export async function addCopyright(
  tree: FileTree,
  { root, parts, architecture }: Sources,
  ids: readonly string[] = [],
): Promise<FileTree> {
  // That file covers what is built into Node.js as well.
  const licence = (await parts.node(architecture)).read('LICENSE').toString();
  const libraries = new Set([`libatomic1@${parts.libatomicVersion}`, ...ids]);
  const others = [{ id: `node@${parts.nodeVersion}`, licence }, ...[...libraries].map((id) => ({ id }))];
  return tree.file(`${documentation}/copyright`, await licenceTexts(root, others));
}

/**
 * The files of the archive and the RPM. The store needs the C++ library of GCC 12, and RHEL 9 has
 * that of GCC 11. Node.js loads the library before the store does, so only the launcher can choose
 * another.
 */
export async function archiveTree(system: FileTree, sources: Sources): Promise<FileTree> {
  const { architecture, parts } = sources;
  const library = stripped(await parts.libstdcxx(architecture));
  const tree = new FileTree().add('', system).file(`${home}/lib/libstdc++.so.6`, library, 0o755);
  return addCopyright(tree, sources, [`libstdcxx@${parts.libstdcxxVersion}`]);
}

const completions = [
  ['bash', 'usr/share/bash-completion/completions/rollcall'],
  ['zsh', 'usr/share/zsh/vendor-completions/_rollcall'],
  ['fish', 'usr/share/fish/vendor_completions.d/rollcall.fish'],
] as const;
