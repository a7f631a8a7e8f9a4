// The settings of one port of a container, from its labels and environment, as registrator reads
// them: `SERVICE_NAME` applies to all ports, `SERVICE_80_NAME` to port 80 and takes precedence.
// Names are in lower case and without the prefix here: `name`, `check_http`.

import { checkSettings } from './container-checks.ts';

export interface ServiceSettings {
  readonly values: ReadonlyMap<string, string>;
  /** The settings that were made for this port alone. */
  readonly ofPort: ReadonlySet<string>;
  /** How the user wrote a setting: `check_http` -> `SERVICE_80_CHECK_HTTP`. */
  readonly written: ReadonlyMap<string, string>;
}

/** Registrator runs these as checks, and the agent does not. */
export const scriptSettings = ['check_script', 'check_cmd'];

/** Settings that have a meaning of their own; all others become meta. */
export const ownSettings: ReadonlySet<string> = new Set([
  'name',
  'id',
  'tags',
  'ignore',
  'drop_expired',
  ...checkSettings,
  ...scriptSettings,
]);

const pattern = /^SERVICE_(?:(\d+)_)?(.+)$/s;

export function serviceSettings(variables: ReadonlyMap<string, string>, port: number): ServiceSettings {
  const values = new Map<string, string>();
  const ofPort = new Set<string>();
  const written = new Map<string, string>();
  for (const [variable, value] of variables) {
    const [, number, rest] = pattern.exec(variable) ?? [];
    if (rest === undefined || (number !== undefined && Number(number) !== port)) continue;
    const name = rest.toLowerCase();
    if (number === undefined && ofPort.has(name)) continue;
    if (number !== undefined) ofPort.add(name);
    values.set(name, value);
    written.set(name, variable);
  }
  return { values, ofPort, written };
}

/** `a,b\,c` -> `a`, `b,c`. */
export function splitTags(text: string): readonly string[] {
  const tags = text.match(/(?:\\.|[^,\\]|\\$)+/gs) ?? [];
  return tags.map((tag) => tag.replaceAll('\\,', ',').trim()).filter((tag) => tag !== '');
}
