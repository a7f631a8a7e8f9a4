// The RPM: writes a tree and a spec file for it, and lets rpmbuild pack them. rpmbuild changes no
// file, so it can pack any architecture. The same tree and the same rpmbuild give the same bytes.

import { execFile } from 'node:child_process';
import { chmod, mkdir, mkdtempDisposable, readFile, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { FileTree } from './file-tree.ts';
import {
  afterInstall,
  afterRemoval,
  beforeRemoval,
  description,
  summary,
  withSettingsAsTemplates,
} from './installation.ts';
import type { Architecture, PackageOptions } from './parts.ts';

const rpmArchitecture: Readonly<Record<Architecture, string>> = { x64: 'x86_64', arm64: 'aarch64' };
const buildMs = 900_000;
const run = promisify(execFile);

export function rpmFileName({ version, architecture }: Pick<PackageOptions, 'version' | 'architecture'>): string {
  return `rollcall-${rpmVersion(version)}-1.${rpmArchitecture[architecture]}.rpm`;
}

/** Rejects with advice if rpmbuild is not installed. */
export async function requireRpmbuild(): Promise<void> {
  await run('rpmbuild', ['--version']).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    throw new Error(
      'the RPM needs rpmbuild: install the package "rpm" (Debian) or "rpm-build" (RHEL), ' +
        'or build the others with --only deb,tar,image,npm',
    );
  });
}

export async function rpmPackage(installed: FileTree, options: PackageOptions): Promise<Buffer> {
  const tree = withSettingsAsTemplates(installed).select((path) =>
    // Only Debian's zsh reads the first directory.
    path.replace('zsh/vendor-completions', 'zsh/site-functions'),
  );
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'rollcall-rpm-'));
  const top = temporary.path;
  await writeTree(tree, join(top, 'tree'));
  const spec = join(top, 'rollcall.spec');
  await writeFile(spec, specText(tree, options));
  const macros = Object.entries(macrosOf(top, options)).flatMap(([name, value]) => ['--define', `${name} ${value}`]);
  const target = `${rpmArchitecture[options.architecture]}-linux`;
  // With this HOME, the user's own macros have no effect.
  const env = { PATH: process.env.PATH, HOME: top, LC_ALL: 'C', SOURCE_DATE_EPOCH: String(options.mtime) };
  await run('rpmbuild', ['-bb', '--quiet', '--target', target, ...macros, spec], { env, timeout: buildMs });
  return await readFile(join(top, 'RPMS', rpmArchitecture[options.architecture], rpmFileName(options)));
}

/** A tilde sorts a prerelease before its release. */
function rpmVersion(version: string): string {
  return version.replace('-', '~');
}

function macrosOf(top: string, { compression }: PackageOptions): Readonly<Record<string, string>> {
  return {
    _topdir: top,
    _tmppath: top,
    _buildhost: 'localhost',
    use_source_date_epoch_as_buildtime: '1',
    clamp_mtime_to_source_date_epoch: '1',
    _binary_payload: `w${compression}.zstdio`,
    _binary_filedigest_algorithm: '8',
    // No stripping, no debug package and no links for debuggers.
    __spec_install_post: '%{nil}',
    debug_package: '%{nil}',
    _build_id_links: 'none',
  };
}

async function writeTree(tree: FileTree, root: string): Promise<void> {
  await mkdir(root);
  for (const [name, entry] of tree.entries) {
    const path = join(root, name);
    if ('target' in entry) {
      await symlink(entry.target, path);
      continue;
    }
    await ('content' in entry ? writeFile(path, entry.content) : mkdir(path));
    await chmod(path, entry.mode);
  }
}

/** A script's first argument is the number of versions that are installed after the operation. */
function specText(tree: FileTree, { version }: PackageOptions): string {
  // A script that fails would leave two versions installed, or one that cannot be removed.
  const script = (text: string): string => `${text.replaceAll('%', '%%')}\nexit 0`;
  return `Name: rollcall
Version: ${rpmVersion(version)}
Release: 1
Summary: ${summary}
License: Apache-2.0
AutoReqProv: no
Requires: libc.so.6(GLIBC_2.34)(64bit), libgcc_s.so.1()(64bit), coreutils
Requires(post): coreutils, /usr/bin/cmp, /usr/bin/getent, /usr/bin/grep, /usr/sbin/groupadd, /usr/sbin/useradd
Suggests: conntrack-tools, iproute, nftables

%description
${description}

%install
mkdir -p "%{buildroot}"
cp -al "%{_topdir}/tree/." "%{buildroot}"

%post
${script(afterInstall('[ "$1" -gt 1 ]'))}

%preun
${script(beforeRemoval('[ "$1" -eq 0 ]'))}

%postun
${script(afterRemoval)}

%files
%defattr(-,root,root,-)
${fileLines(tree).join('\n')}
`;
}

/** Directories such as /usr/bin belong to other packages. */
function fileLines(tree: FileTree): string[] {
  return tree.entries.flatMap(([path, entry]) => {
    // rpmbuild would expand patterns and macros in other names.
    if (!/^[\w@.+/-]+$/.test(path)) throw new Error(`the RPM cannot list a file with the name "${path}"`);
    const isDirectory = !('content' in entry || 'target' in entry);
    if (isDirectory) return path.split('/').includes('rollcall') ? [`%dir /${path}`] : [];
    // Unlike documentation, a licence is installed also with --excludedocs.
    return [path.endsWith('/copyright') ? `%license /${path}` : `/${path}`];
  });
}
