// Which protection the settings in a file of Consul ask for. agent/demanded-protection.ts sees to it
// that a host with such a file is never more open than Consul would be. Pure.

import { isMapping } from '../../common/runtime/parsed-values.ts';

export type Protection = 'ACLs' | 'client certificates' | 'HTTPS only' | 'TLS to the cluster' | 'unknown protection';

export interface Demand {
  readonly protection: Protection;
  /** The setting at the top of the file. */
  readonly setting: string;
}

/** Each pattern is for a line like `tls.defaults.verify_incoming=true`. */
const patterns: Readonly<Record<Exclude<Protection, 'unknown protection'>, RegExp>> = {
  ACLs: /^acl(?:\.enabled=true|[._]default_policy=deny)$/,
  'client certificates': /^(?:tls\.(?:defaults|https)\.)?verify_incoming(?:_https)?=true$/,
  'HTTPS only': /^ports\.http=-\d+$/,
  'TLS to the cluster':
    /^(?:(?:tls\.(?:defaults|internal_rpc)\.)?(?:verify_(?:incoming|incoming_rpc|outgoing|server_hostname)=true|cert_file=.+)|auto_encrypt\.tls=true|auto_config\.enabled=true)$/,
};

/** Lines with which a file takes a demand back. */
const exceptions: Readonly<Partial<Record<Protection, RegExp>>> = {
  ACLs: /^acl\.(?:enabled=false|default_policy=allow)$/,
  'client certificates': /^tls\.https\.verify_incoming=false$/,
};

export function demandsOf(file: Readonly<Record<string, unknown>>): Demand[] {
  const lines = Object.entries(file).flatMap(([setting, value]) =>
    /^(?:acl|auto_|cert_file|ports|tls|verify_)/i.test(setting)
      ? linesOf(setting, value).map((text) => ({ setting, text: text.toLowerCase() }))
      : [],
  );
  return (Object.keys(patterns) as (keyof typeof patterns)[]).flatMap((protection) => {
    const asking = lines.find(({ text }) => patterns[protection].test(text));
    const isTakenBack = lines.some(({ text }) => exceptions[protection]?.test(text));
    return asking === undefined || isTakenBack ? [] : [{ protection, setting: asking.setting }];
  });
}

/** HCL writes each block as a list of objects. */
function linesOf(path: string, value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap((each) => linesOf(path, each));
  if (!isMapping(value)) return [`${path}=${value}`];
  return Object.entries(value).flatMap(([name, content]) => linesOf(`${path}.${name}`, content));
}

/** The same for a text that cannot be parsed, as far as single lines show it. */
export function mentionedDemands(text: string): Demand[] {
  const code = text.replace(/^[ \t]*(?:#|\/\/).*/gm, '');
  const policy = /default_policy\W{1,40}(\w+)/i.exec(code)?.[1];
  const hasAcls = /\bacl\W{1,40}enabled\W{1,40}true/i.test(code);
  const verifying = [...code.matchAll(/\b(verify_\w{1,20})\W{1,40}true/gi)].map(([, name]) => [name, true]);
  return demandsOf({
    acl: { enabled: hasAcls || undefined, default_policy: policy },
    ...Object.fromEntries(verifying),
  });
}

/** The names that people give to the files with the settings of Consul's agent. */
const settingsFile =
  /^(?:\d+[-_])?(?:acls?|agent|client|config|consul|default|security|server|tls)(?:[-_.].*)?\.(?:hcl|json)$/i;

/** For a file that has never been readable. Consul would not start without it. */
export function presumedDemands(name: string): Demand[] {
  return settingsFile.test(name) ? [{ protection: 'unknown protection', setting: '' }] : [];
}
