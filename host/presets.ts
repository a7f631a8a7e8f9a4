// `rollcall agent`, `dns` and `proxy`: a host with one part, whose flags have no prefix.

import type { Origin } from '../common/config/assignment.ts';
import { defaultValues } from '../common/config/load-options.ts';
import { type OptionTable, propertyName } from '../common/config/option.ts';
import { rowsIn } from '../common/config/option-rows.ts';
import type { ProxyMode } from '../common/port/serve/proxy-mode.ts';
import type { RoleEnvironment } from '../common/runtime/role.ts';
import * as host from './host.ts';
import { type HostValues, hostFlag, options, type PartName, shared, tables } from './options.ts';

type Values = Readonly<Record<string, unknown>>;

const joining = { join: { ...shared.join, section: 'Cluster' }, 'join-file': shared['join-file'] };
const reader = {
  ...joining,
  node: rowsIn('Cluster').text(
    'NAME',
    'the name of this process in a cluster that it joins, at every start (default: the host name with -dns or -proxy)',
  ),
};

/** The settings of a host that a preset has besides those of its part. */
const added: Readonly<Record<PartName, OptionTable>> = {
  agent: {
    ...joining,
    callers: shared.callers,
    'calls-via': shared['calls-via'],
    'guard-socket': shared['guard-socket'],
  },
  dns: reader,
  proxy: reader,
};

export function preset(name: PartName) {
  const table: OptionTable = { ...tables[name], ...added[name] };
  const hostValues = (values: Values): HostValues => {
    const own = Object.keys(table)
      .filter((flag) => propertyName(flag) in values)
      .map((flag) => [propertyName(hostFlag(name, flag)), values[propertyName(flag)]]);
    const parts = { agent: false, dns: false, proxy: false, [name]: true };
    const { isEtcdPortChosen } = values;
    return { ...defaultValues(options), ...Object.fromEntries(own), ...parts, isEtcdPortChosen, preset: name };
  };
  return {
    options: table,
    adapt: (values: Values, origins: ReadonlyMap<string, Origin>) => ({
      values: { ...withoutSharedToken(values, origins), isEtcdPortChosen: origins.has('listen-addr') },
      warnings: [],
    }),
    check: (values: Values) => host.check(hostValues(values)),
    print: (values: Values) => (name === 'dns' ? host.print(hostValues(values)) : undefined),
    start: (values: Values, environment: RoleEnvironment, proxyMode?: ProxyMode) =>
      host.start(hostValues(values), environment, { proxyMode }),
  };
}

/** All units of a machine read ROLLCALL_JOIN, which is meant for its host if this process has credentials of its own. */
function withoutSharedToken(values: Values, origins: ReadonlyMap<string, Origin>): Values {
  const isShared = (flag: keyof typeof joining): boolean => {
    const origin = origins.get(flag);
    return origin?.kind === 'environment' && joining[flag].env.some((name) => name === origin.name);
  };
  if (!origins.has('cert') && !origins.has('user')) return values;
  return { ...values, ...(isShared('join') && { join: '' }), ...(isShared('join-file') && { joinFile: '' }) };
}
