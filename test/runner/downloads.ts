// Fetches what the chosen test files need, before they start in a namespace without a network.
// Nothing is fetched for a file that will be skipped, because it lacks root or a program.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Architecture, Parts } from '../../deploy/package/parts.ts';
import {
  dexProgram,
  dexTools,
  giteaProgram,
  giteaTools,
  keycloakHome,
  keycloakTools,
} from '../access/sign-on/provider-downloads.ts';
import { examples, offlinePackages } from '../compat/library-packages.ts';
import { debianRoot, offlineNpm, windowsNode, wineSystem } from '../harness/download-cache.ts';
import { pathOf } from '../harness/installed.ts';
import { buildRelease, lastRelease, refusedRelease } from '../harness/releases.ts';
import { imageOf, olderPackage } from '../machines/image.ts';
import { debian12, debian13, debian14, likeRhel } from '../machines/recipes.ts';
import { buildTools, commandOf, type XdsProgram } from '../proxy/xds/programs.ts';
import { missingBuilder } from '../smoke/build-packages.ts';

interface Download {
  readonly what: string;
  /** Names in the table of tests. */
  readonly files: RegExp;
  readonly isUsable: boolean;
  fetch(): Promise<unknown>;
}

const root = join(import.meta.dirname, '../..');
const builds = missingBuilder === undefined;
const installsWith = (program: string): boolean => builds && process.getuid?.() === 0 && pathOf(program) !== undefined;
const hasHistory = existsSync(join(root, '.git')) && pathOf('git') !== undefined && pathOf('flock') !== undefined;
const [hasContainers, hasGuests] = [installsWith('debootstrap'), installsWith('mmdebstrap')];

async function packageParts(architecture: Architecture): Promise<void> {
  const parts = await Parts.open(root, join(root, 'dist/package-parts'));
  await Promise.all([
    parts.node(architecture),
    parts.libstdcxx(architecture),
    parts.libraries(architecture),
    parts.locked('koffi'),
    parts.locked(`@koromix/koffi-linux-${architecture}`),
  ]);
}

const row = (what: string, files: RegExp, isUsable: boolean, fetch: Download['fetch']): Download => {
  return { what, files, isUsable, fetch };
};

const xdsRow = (what: string, files: RegExp, program: XdsProgram): Download =>
  row(what, files, buildTools[program].every(pathOf), () => commandOf(program));

const downloads: readonly Download[] = [
  row('the parts of packages', /^(smoke\/(packages|booted-)|machines\/)/, builds, () =>
    packageParts(process.arch as Architecture),
  ),
  row('the parts for arm64', /^machines\/arm64$/, builds, () => packageParts('arm64')),
  row("npm's packages", /^smoke\/(packages|install)$/, true, offlineNpm),
  row('the last release', /^upgrade\/rolling/, hasHistory, () => buildRelease(lastRelease)),
  row('release 0.6.0', /^(intentions\/calls-via|upgrade\/refused)/, hasHistory, () => buildRelease(refusedRelease)),
  row('Node.js for Windows', /^smoke\/windows$/, hasGuests, windowsNode),
  row('Wine', /^smoke\/windows$/, hasGuests, wineSystem),
  row('a Debian for one container', /^smoke\/booted-(application|debian|guard)$/, hasContainers, () =>
    debianRoot('host'),
  ),
  row('a Debian for a fleet', /^smoke\/booted-(drains|fleet|image)$/, hasContainers, () => debianRoot('fleet')),
  row(
    'the package of the last release',
    /^(machines\/(debian-1[23]|like-rhel|repository)|smoke\/booted-fleet)/,
    hasGuests || hasContainers,
    olderPackage,
  ),
  row('the disk of Debian 12', /^machines\/(debian-12|repository)$/, hasGuests, () => imageOf(debian12)),
  row('the disk of Debian 13', /^machines\/(debian-13|intentions-docker)$/, hasGuests, () => imageOf(debian13)),
  row('the disk of Debian 14', /^machines\/debian-14$/, hasGuests, () => imageOf(debian14)),
  row('the disk like RHEL', /^machines\/(like-rhel|intentions-podman)$/, hasGuests, () => imageOf(likeRhel)),
  row('Keycloak', /^access\/sign-on\/keycloak/, keycloakTools.every(pathOf), keycloakHome),
  row('Gitea', /^access\/sign-on\/gitea/, giteaTools.every(pathOf), giteaProgram),
  row('Dex', /^access\/sign-on\/dex/, dexTools.every(pathOf), dexProgram),
  xdsRow('the gRPC client in Go', /^proxy\/xds\/(go|libraries|every-client)\b/, 'go'),
  xdsRow('the gRPC client in Java', /^proxy\/xds\/(java|libraries|every-client)\b/, 'java'),
  xdsRow('the gRPC client in Python', /^proxy\/xds\/(python|libraries|every-client)\b/, 'python'),
  xdsRow('Envoy', /^proxy\/xds\/(envoy|every-client)\b/, 'envoy'),
  ...examples.map((example) =>
    row(
      `the packages of the example for ${example.heading}`,
      /^compat\/consul-libraries$/,
      example.programs.every(pathOf),
      () => offlinePackages(example),
    ),
  ),
];

/** Resolves with the problems. The files run in any case, so that one failed download hides no other result. */
export async function downloadFor(files: readonly string[]): Promise<string[]> {
  const problems: string[] = [];
  for (const { fetch, files: pattern, isUsable, what } of downloads) {
    if (!isUsable || !files.some((file) => pattern.test(file))) continue;
    console.log(`preparing ${what}`);
    await fetch().catch((error: Error) => problems.push(`cannot prepare ${what}: ${error.message}`));
  }
  return problems;
}
