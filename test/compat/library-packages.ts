// The packages that the applications in libraries/ need. The runner fetches them before the tests
// start, and each application then installs them without a network.

import { createHash } from 'node:crypto';
import { read } from '../docs/project-files.ts';
import { cached } from '../harness/download-cache.ts';

export interface Example {
  readonly heading: string;
  /** The directory in libraries/. */
  readonly name: string;
  readonly programs: readonly string[];
  readonly build: string;
  readonly start: string;
  /** The file that names the packages. */
  readonly manifest: string;
  /** Runs in a copy of the example, and fills the directory `$packages`. */
  readonly download: string;
  /** The variables with which the package manager uses only that directory. */
  offline(packages: string): Record<string, string>;
}

export const examples: readonly Example[] = [
  {
    heading: 'Node.js',
    name: 'node',
    programs: ['npm'],
    build: 'npm install',
    start: 'node shop.js',
    manifest: 'package.json',
    download: 'npm install --no-audit --cache "$packages"',
    offline: (packages) => ({ npm_config_cache: packages, npm_config_offline: 'true', npm_config_audit: 'false' }),
  },
  {
    heading: 'Python',
    name: 'python',
    programs: ['python3'],
    build: 'python3 -m venv .venv; .venv/bin/pip install -r requirements.txt',
    start: '.venv/bin/python shop.py',
    manifest: 'requirements.txt',
    download: 'python3 -m venv .venv; .venv/bin/pip download -r requirements.txt --dest "$packages"',
    offline: (packages) => ({ PIP_NO_INDEX: '1', PIP_FIND_LINKS: packages }),
  },
  {
    heading: 'Go',
    name: 'go',
    programs: ['go'],
    build: 'go build',
    start: './shop',
    manifest: 'go.sum',
    download: 'GOMODCACHE="$packages" go mod download -modcacherw',
    offline: (packages) => ({ GOMODCACHE: packages, GOPROXY: 'off' }),
  },
  {
    heading: 'Spring Boot',
    name: 'spring-boot',
    programs: ['java', 'mvn'],
    build: 'mvn --quiet package',
    start: 'java -jar target/shop.jar',
    manifest: 'pom.xml',
    // Only a build finds all plugins. Maven asks for no release that it already has.
    download: 'mvn --batch-mode --quiet -Dmaven.repo.local="$packages" package',
    offline: (packages) => ({ MAVEN_OPTS: `-Dmaven.repo.local=${packages}` }),
  },
];

/** The variables with which the example installs its packages offline. */
export async function offlinePackages({ download, manifest, name, offline }: Example): Promise<Record<string, string>> {
  const digest = createHash('sha256').update(read(`test/compat/libraries/${name}/${manifest}`));
  const directory = await cached(`# ${digest.digest('hex')}
    packages="$PWD/packages"; cp -r "$TEST_PROJECT/test/compat/libraries/${name}" example; cd example
    ${download}; cd ..; rm -r example`);
  return offline(`${directory}/packages`);
}
