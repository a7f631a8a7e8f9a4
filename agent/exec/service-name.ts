// Adapter: finds the name of the service that a command starts: that of its package.json, or else
// of its directory.

import { basename, join } from 'node:path';
import { decodeText, readUserBytes } from '../../common/files/user-file.ts';
import { attempt } from '../../common/runtime/attempt.ts';
import { dnsLabel, serviceOctetsMax } from '../../registry/records/names/dns-label.ts';

export interface FoundName {
  readonly name: string;
  /** `package.json`, or `the directory`. */
  readonly from: string;
}

/** Undefined if there is none, for example in the root directory. */
export function findServiceName(directory: string): FoundName | undefined {
  const packaged = asLabel(packageName(join(directory, 'package.json')));
  if (packaged !== '') return { name: packaged, from: 'package.json' };
  const name = asLabel(basename(directory));
  return name === '' ? undefined : { name, from: 'the directory' };
}

function packageName(path: string): string {
  const name: unknown = attempt(() => JSON.parse(decodeText(readUserBytes(path))).name);
  // `@shop/web` -> `web`
  return typeof name === 'string' ? (name.split('/').at(-1) ?? '') : '';
}

function asLabel(text: string): string {
  const trimmed = text.replace(/^[^a-z0-9]+|(?<![^a-z0-9])[^a-z0-9]+$/gi, '');
  return trimmed === '' ? '' : dnsLabel(trimmed, serviceOctetsMax);
}
