// The signed repository with the real apt and dnf, which follow the guide in root directories of their own. The packages
// are small. test/machines/repository.test.ts installs the real ones.

import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { parse } from 'yaml';
import { debianArchitecture, debianPackage } from '../../deploy/package/debian-package.ts';
import { FileTree } from '../../deploy/package/file-tree.ts';
import { architectures } from '../../deploy/package/parts.ts';
import { rpmFileName, rpmPackage } from '../../deploy/package/rpm-package.ts';
import { commandsOf } from '../docs/page-commands.ts';
import { read, root } from '../docs/project-files.ts';
import { execute, type Output, type Scope, temporaryDirectory } from '../harness/rollcall.ts';
import { missingTools, pathOf, testUnless } from '../harness/tools.ts';
import { missingBuilder } from '../smoke/build-packages.ts';
import { keyName, Maintainer, missingSigner, repositoryCommand } from './maintainer.ts';
import { missingRpm, RpmRoot } from './rpm-root.ts';

const signing = testUnless(
  missingBuilder ?? missingSigner ?? missingRpm ?? missingTools('apt-get', 'dnf', 'curl'),
).serial;
const ends: (() => void | Promise<void>)[] = [];
const file: Scope = { teardown: (end) => void ends.unshift(end) };
test.after.always(async () => {
  for (const end of ends) await end();
});

const sum = (directory: string) => execute('sh', ['-c', 'cd "$0" && sha256sum rollcall* > SHA256SUMS', directory]);

async function release(version: string, content = version): Promise<string> {
  const directory = temporaryDirectory(file);
  const tree = new FileTree().file('usr/lib/rollcall/version', content);
  for (const architecture of architectures) {
    const options = { version, architecture, mtime: 1_700_000_000, compression: 1 };
    const deb = `rollcall_${version}_${debianArchitecture[architecture]}.deb`;
    writeFileSync(join(directory, deb), await debianPackage(tree, options));
    writeFileSync(join(directory, rpmFileName(options)), await rpmPackage(tree, options));
  }
  await sum(directory);
  return directory;
}

async function makeShared() {
  const [maintainer, older, newer] = await Promise.all([Maintainer.create(file), release('1.0.0'), release('1.1.0')]);
  return { maintainer, older, newer, repository: await maintainer.repositoryOf(older, newer) };
}
let made: ReturnType<typeof makeShared> | undefined;
const shared = () => (made ??= makeShared());

function copyOf(t: Scope, directory: string): string {
  const copy = temporaryDirectory(t);
  cpSync(directory, copy, { recursive: true });
  return copy;
}

/** Keeps the length, so that only a digest can tell. */
function flipLastByte(path: string): void {
  const content = readFileSync(path);
  content[content.length - 1]! ^= 1;
  writeFileSync(path, content);
}

const follow = (heading: string, machine: string, repository: string) =>
  `URL=file://${repository}\n${commandsOf(`guides/repository: ${heading}`).replaceAll('/etc/', `${machine}/etc/`)}`;

/** apt only downloads, which is when it checks. It takes the dependencies for installed, as they are on this machine. */
async function apt(t: Scope, repository: string, architecture = 'amd64'): Promise<Output> {
  const machine = temporaryDirectory(t);
  for (const path of ['sources.list.d', 'apt.conf.d', 'preferences.d', '../../var/lib/apt', '../../var/cache/apt'])
    mkdirSync(join(machine, 'etc/apt', path), { recursive: true });
  const installed = ['libc6', 'libstdc++6', 'passwd'].map(
    (name) => `Package: ${name}\nStatus: install ok installed\nVersion: 99\nArchitecture: ${architecture}\n`,
  );
  writeFileSync(join(machine, 'status'), installed.join('\n'));
  const settings = `Dir "${machine}"; Dir::State::status "${machine}/status"; APT::Architecture "${architecture}";
    APT::Architectures "${architecture}"; APT::Sandbox::User "root"; APT::Get::Download-Only "true";`;
  writeFileSync(join(machine, 'apt.conf'), settings);
  const script = follow('With apt', machine, repository).replace('URIs: $URL', `URIs: copy://${repository}`);
  const listing = `cd ${machine}/var/cache/apt/archives; echo fetched *.deb`;
  return execute('sh', ['-ec', `${script}\n${listing}`], { env: { APT_CONFIG: join(machine, 'apt.conf') } });
}

/** A root whose database has the dependencies. The scripts of the package have tests of their own. */
async function dnfMachine(t: Scope) {
  const machine = new RpmRoot(t);
  const provided = 'libc.so.6(GLIBC_2.34)(64bit) libgcc_s.so.1()(64bit) coreutils /bin/sh';
  const programs = '/usr/bin/cmp /usr/bin/getent /usr/bin/grep /usr/sbin/groupadd /usr/sbin/useradd';
  const fields = 'Name: system\nVersion: 1\nRelease: 1\nSummary: -\nLicense: -\nBuildArch: noarch';
  machine.write('system.spec', `${fields}\nProvides: ${provided} ${programs}\n%description\n%files\n`);
  mkdirSync(machine.at('etc/yum.repos.d'), { recursive: true });
  const flags = `--installroot=${machine.path} --releasever=9 --setopt=reposdir=${machine.at('etc/yum.repos.d')}`;
  const dnf = `dnf() { command dnf -y ${flags} --setopt=tsflags=noscripts "$@"; }`;
  const run = (script: string) => execute('sh', ['-ec', `${dnf}\n${script}`], { env: { HOME: machine.path } });
  await run(`cd; rpmbuild --quiet -bb system.spec; dnf install rpmbuild/RPMS/noarch/*.rpm`);
  const version = () =>
    existsSync(machine.at('usr/lib/rollcall')) ? machine.read('usr/lib/rollcall/version') : 'none';
  return { run, version, install: (repository: string) => run(follow('With dnf', machine.path, repository)) };
}

signing('apt gets the newest package of its architecture, without a warning', async (t) => {
  const { repository } = await shared();
  for (const architecture of Object.values(debianArchitecture)) {
    const { stdout, stderr } = await apt(t, repository, architecture);
    t.true(stdout.endsWith(`fetched rollcall_1.1.0_${architecture}.deb\n`), stdout + stderr);
    t.notRegex(stderr, /^[WE]:/m);
  }
});

signing('dnf installs the newest package, goes back, and upgrades', async (t) => {
  const machine = await dnfMachine(t);
  const { code, stderr } = await machine.install((await shared()).repository);
  t.deepEqual([code, machine.version()], [0, '1.1.0'], stderr);
  await machine.run('dnf downgrade rollcall');
  t.is(machine.version(), '1.0.0');
  await machine.run('dnf upgrade rollcall');
  t.is(machine.version(), '1.1.0');
});

signing('apt and dnf refuse a changed package', async (t) => {
  const repository = copyOf(t, (await shared()).repository);
  for (const pool of ['apt/pool', 'dnf/packages'])
    for (const name of readdirSync(join(repository, pool))) flipLastByte(join(repository, pool, name));
  const machine = await dnfMachine(t);

  t.regex((await apt(t, repository)).stderr, /Hash Sum mismatch/);
  t.regex((await machine.install(repository)).stderr, /incorrect checksum/);
  t.is(machine.version(), 'none');
});

signing("apt and dnf refuse a repository that a stranger has signed, also under the key's name", async (t) => {
  const { repository } = await shared();
  const forged = await (await Maintainer.create(t)).repositoryOf(await release('1.1.0', 'forged'));
  cpSync(join(repository, 'rollcall.asc'), join(forged, 'rollcall.asc'));
  const machine = await dnfMachine(t);

  t.regex((await apt(t, forged)).stderr, /^E: The repository .* is not signed/m);
  t.regex((await machine.install(forged)).stderr, /repomd\.xml GPG signature verification error/);
  // Mirrors often drop the signature of the index. That of the package remains.
  t.regex((await machine.run('dnf --setopt=rollcall.repo_gpgcheck=0 install rollcall')).stderr, /GPG check FAILED/);
  t.is(machine.version(), 'none');
});

signing('the command refuses what it cannot vouch for, and leaves nothing behind', async (t) => {
  const { maintainer, newer, older } = await shared();
  const parent = temporaryDirectory(t);
  const refuses = async (args: string, message: RegExp, env?: Record<string, string>) => {
    const command = repositoryCommand(`--key '${keyName}' --out ${parent}/new ${args}`);
    const { code, stderr } = await maintainer.run(command, env);
    t.regex(stderr, message);
    t.deepEqual([code, readdirSync(parent)], [1, []]);
  };
  const deb = 'rollcall_1.1.0_amd64.deb';
  const [changed, incomplete, unlisted, broken] = [1, 2, 3, 4].map(() => copyOf(t, newer));
  flipLastByte(join(changed!, deb));
  rmSync(join(incomplete!, deb));
  cpSync(join(older, 'rollcall_1.0.0_amd64.deb'), join(unlisted!, 'other.deb'));
  writeFileSync(join(broken!, deb), 'no package');
  await sum(broken!);
  const fewPrograms = temporaryDirectory(t);
  for (const name of ['sh', 'npm', 'node', 'gpg']) symlinkSync(pathOf(name)!, join(fewPrograms, name));

  await refuses('', /^repository: usage/);
  await refuses(parent, /SHA256SUMS does not exist/);
  await refuses(changed!, /amd64\.deb does not match/);
  await refuses(incomplete!, /amd64\.deb is missing/);
  await refuses(unlisted!, /other\.deb does not match/);
  await refuses(broken!, /has not indexed rollcall_1.1.0_amd64/);
  await refuses(`${newer} ${await release('1.1.0', 'rebuilt')}`, /two different packages are named/);
  await refuses(`--key nobody ${newer}`, /No secret key/);
  await refuses(`--out ${older} ${newer}`, /exists; name a new directory/);
  await refuses(newer, /apt-ftparchive is not installed; Debian has it in apt-utils/, { PATH: fewPrograms });
});

signing("the workflow of a release signs with the secret's key, and includes the earlier releases", async (t) => {
  const { newer, older } = await shared();
  const steps = parse(read('.github/workflows/release.yml')).jobs.release.steps;
  const script = steps.find(({ name }) => name === 'Make the signed repository').run;
  const [owner, runner, checkout] = [new Maintainer(t), new Maintainer(t), temporaryDirectory(t)];
  for (const name of ['one', 'two'])
    await owner.shell(`gpg --batch --passphrase= --quick-generate-key key-${name} rsa2048`);
  const ambiguous = await owner.run(repositoryCommand(`--key key- --out ${checkout}/unused ${newer}`));
  const [, fingerprint] = /several keys match "key-"; give --key one of (\w+),/.exec(ambiguous.stderr)!;
  const secret = await owner.shell(`gpg --armor --export-secret-keys ${fingerprint}`);
  cpSync(join(root, 'package.json'), join(checkout, 'package.json'));
  cpSync(newer, join(checkout, 'dist/packages'), { recursive: true });
  cpSync(older, join(checkout, 'dist/earlier/v1.0.0'), { recursive: true });
  symlinkSync(join(root, 'deploy'), join(checkout, 'deploy'));

  const output = await runner.shell(`cd ${checkout}; umask 077; exec 2>&1\n${script}`, {
    SIGNING_KEY: secret,
    FINGERPRINT: fingerprint!,
  });

  t.true(output.includes(`is signed with the key ${fingerprint}`));
  t.regex(output, /warning: the key expires on \d{4}-/);
  t.is(await runner.shell(`find ${checkout}/dist/repository ! -perm -004`), '');
  t.is(readdirSync(join(checkout, 'dist/repository/dnf/packages')).length, 4);
  t.is((await apt(t, join(checkout, 'dist/repository'))).code, 0);
});
