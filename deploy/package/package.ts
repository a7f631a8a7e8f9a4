// `npm run package`: builds all packages into dist/packages, with their checksums and a list of
// what they contain. Two builds of the same sources give the same bytes.

import { execFileSync } from 'node:child_process';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { gzipSync } from 'node:zlib';
import { productVersion } from '../../common/version.ts';
import { debianArchitecture, debianPackage } from './debian-package.ts';
import { sha256, tarOf } from './file-tree.ts';
import { containerImage } from './image.ts';
import { npmPackages } from './npm-packages.ts';
import { architectures, Parts } from './parts.ts';
import { bundledProgram } from './program.ts';
import { requireRpmbuild, rpmFileName, rpmPackage } from './rpm-package.ts';
import { addCopyright, archiveTree, programTree, systemTree } from './system-tree.ts';

const formats = ['deb', 'rpm', 'tar', 'image', 'npm'] as const;
const root = join(import.meta.dirname, '../..');

const { values } = parseArgs({
  options: {
    out: { type: 'string', default: join(root, 'dist/packages') },
    only: { type: 'string', default: formats.join() },
    arch: { type: 'string', default: architectures.join() },
    /** Compresses as little as possible, for tests. */
    fast: { type: 'boolean', default: false },
  },
});
const wanted = <T extends string>(all: readonly T[], option: 'only' | 'arch'): T[] => {
  const names = values[option].split(',');
  const unknown = names.find((name) => !all.some((known) => known === name));
  if (unknown !== undefined) throw new Error(`--${option}: "${unknown}" is none of ${all.join(', ')}`);
  return all.filter((name) => names.includes(name));
};
const chosen = wanted(formats, 'only');
const targets = wanted(architectures, 'arch');
if (chosen.includes('rpm')) await requireRpmbuild();

const parts = await Parts.open(root, join(root, 'dist/package-parts'));
if (process.versions.node !== parts.nodeVersion) {
  throw new Error(`the bytes depend on Node.js: run this with ${parts.nodeVersion}, not ${process.versions.node}`);
}
/** Seconds since 1970, for every file. */
const mtime = Number.parseInt(process.env.SOURCE_DATE_EPOCH ?? '1767225600', 10);
const [gzip, zstd] = values.fast ? [1, 1] : [9, 19];
const digests: string[] = [];
await rm(values.out, { recursive: true, force: true });
await mkdir(values.out, { recursive: true });

async function write(name: string, content: Buffer): Promise<void> {
  await writeFile(join(values.out, name), content);
  digests.push(`${sha256(content)}  ${name}\n`);
  console.log(`${(content.length / 1e6).toFixed(1).padStart(6)} MB  ${name}`);
}

/** What `npm sbom` lists, Node.js and its libraries; without the time and the random number of this run. */
function billOfMaterials(): string {
  const args = ['sbom', '--sbom-format=cyclonedx', '--sbom-type=application', '--omit=dev', '--package-lock-only'];
  const { serialNumber: _, ...bill } = JSON.parse(execFileSync('npm', args, { cwd: root, encoding: 'utf8' }));
  // npm writes the name of the folder.
  bill.metadata.component.name = 'rollcall';
  bill.metadata.timestamp = new Date(mtime * 1000).toISOString();
  for (const [type, name, version] of [
    ['application', 'node', parts.nodeVersion],
    ['library', 'libatomic', parts.libatomicVersion],
    ['library', 'libstdcxx', parts.libstdcxxVersion],
  ]) {
    bill.components.push({ type, name, version, purl: `pkg:generic/${name}@${version}` });
  }
  return `${JSON.stringify(bill, undefined, 2)}\n`;
}

console.log(`building packages into ${values.out}; that takes some minutes`);
const program = await bundledProgram();
const version = productVersion;
for (const architecture of targets) {
  const target = { version, architecture, mtime };
  const sources = { root, parts, architecture };
  if (chosen.includes('deb') || chosen.includes('rpm') || chosen.includes('tar')) {
    const tree = await systemTree(root, parts, program, architecture);
    if (chosen.includes('deb')) {
      const deb = await debianPackage(tree, { ...target, compression: zstd });
      await write(`rollcall_${version}_${debianArchitecture[architecture]}.deb`, deb);
    }
    const files = chosen.includes('rpm') || chosen.includes('tar') ? await archiveTree(tree, sources) : tree;
    if (chosen.includes('rpm')) {
      await write(rpmFileName(target), await rpmPackage(files, { ...target, compression: zstd }));
    }
    if (chosen.includes('tar')) {
      const name = `rollcall-${version}-linux-${architecture}`;
      await write(`${name}.tar.gz`, gzipSync(await tarOf(files, { mtime, prefix: `${name}/` }), { level: gzip }));
    }
  }
  if (chosen.includes('image')) {
    const tree = await programTree(root, parts, program, architecture);
    await addCopyright(tree, sources, parts.debianIds(architecture));
    const image = await containerImage(await parts.libraries(architecture), tree, { ...target, compression: gzip });
    await write(`rollcall-${version}-image-${debianArchitecture[architecture]}.tar`, image);
  }
}
if (chosen.includes('npm')) {
  for (const { name, files } of await npmPackages(root, program)) {
    await write(`${name}-${version}.tgz`, gzipSync(await tarOf(files, { mtime }), { level: gzip }));
  }
}
await writeFile(join(values.out, 'SHA256SUMS'), digests.join(''));
await writeFile(join(values.out, 'sbom.json'), billOfMaterials());
const digested = await readFile(join(values.out, 'SHA256SUMS'), 'utf8');
console.log(`\n${digested.split('\n').length - 1} packages in ${values.out}`);
