// The output of `rollcall version` and of every `--version`.

import { apiVersion, productVersion } from './version.ts';

/** Set by bin/bundle.ts; empty if it is unknown. Modules that are not bundled do not have it. */
declare const bundledCommit: string | undefined;

/** New lines go at the end, because scripts read the others by their position. */
export function versionText(): string {
  const commit = typeof bundledCommit === 'string' ? bundledCommit : '';
  return [
    `rollcall version: ${productVersion}`,
    `API version: ${apiVersion.split('.').slice(0, 2).join('.')}`,
    `Node.js version: ${process.versions.node}`,
    `Platform: ${process.platform}/${process.arch}`,
    ...(commit === '' ? [] : [`Commit: ${commit}`]),
    '',
  ].join('\n');
}
