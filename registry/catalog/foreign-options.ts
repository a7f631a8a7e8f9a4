// Options that name the registries of other systems in the same store. Every role and the client
// commands have these rows, and one shared variable sets each of them for a whole host.

import { defineOptions, type OptionValues } from '../../common/config/option.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { defaultPrefix } from '../records/declaration.ts';
import { goZeroLayout, grpcNamingLayout, kratosLayout, skydnsLayout } from '../records/layouts/foreign-layouts.ts';
import type { KeyLayout } from '../records/layouts/key-layout.ts';
import { quoted } from '../records/names/dns-label.ts';

const section = 'Registry';
const key = { kind: 'string', default: '', placeholder: 'KEY', section } as const;

/** Each one costs a watch. */
const layoutsMax = 256;

export const foreignOptions = defineOptions({
  'skydns-prefix': {
    ...key,
    env: ['ROLLCALL_SKYDNS_PREFIX'],
    help: 'also read services of SkyDNS, CoreDNS or external-dns under this prefix, for example /skydns/local/',
  },
  'grpc-prefix': {
    ...key,
    env: ['ROLLCALL_GRPC_PREFIX'],
    help: 'also read services of gRPC naming (etcd clientv3/naming) under this prefix',
  },
  'kratos-prefix': {
    ...key,
    env: ['ROLLCALL_KRATOS_PREFIX'],
    help: 'also read services of Kratos under this prefix, usually /microservices/',
  },
  'go-zero-keys': {
    kind: 'list',
    default: '',
    placeholder: 'KEY,…',
    env: ['ROLLCALL_GO_ZERO_KEYS'],
    section,
    help: 'also read the services of go-zero that have these keys (Etcd.Key), for example user.rpc',
  },
});

export type ForeignValues = OptionValues<typeof foreignOptions>;

/** Throws a UsageError if their prefixes overlap, with each other or with that of our own keys. */
export function foreignLayoutsOf(values: ForeignValues, ownPrefix: string = defaultPrefix): KeyLayout[] {
  const used = [
    { flag: 'skydns-prefix', prefix: values.skydnsPrefix, create: skydnsLayout },
    { flag: 'grpc-prefix', prefix: values.grpcPrefix, create: grpcNamingLayout },
    { flag: 'kratos-prefix', prefix: values.kratosPrefix, create: kratosLayout },
    ...[...new Set(values.goZeroKeys)].map((prefix) => ({ flag: 'go-zero-keys', prefix, create: goZeroLayout })),
  ].flatMap((row) => (row.prefix === '' ? [] : { ...row, prefix: withSlash(row.prefix) }));
  if (used.length > layoutsMax) throw new UsageError(`--go-zero-keys: more than ${layoutsMax} keys and prefixes`);
  const all = [{ flag: 'prefix', prefix: withSlash(ownPrefix) }, ...used];
  for (const [index, { flag, prefix }] of all.entries()) {
    const other = all.slice(index + 1).find((row) => row.prefix.startsWith(prefix) || prefix.startsWith(row.prefix));
    if (other === undefined) continue;
    throw new UsageError(`--${flag} ${quoted(prefix)} and --${other.flag} ${quoted(other.prefix)} overlap`);
  }
  return used.map(({ prefix, create }) => create(prefix));
}

/** A prefix in the form that key layouts have. */
export function withSlash(prefix: string): string {
  return prefix.endsWith('/') ? prefix : `${prefix}/`;
}
