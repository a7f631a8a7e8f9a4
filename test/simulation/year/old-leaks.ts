// Leaks that the product has had, as changes of the product. As a hook of the module loader, this file puts
// back those that OLD_LEAKS names:
//
//     OLD_LEAKS=notes,series node --import ./test/simulation/year/old-leaks.ts test/simulation/simulate.ts --year

import { register } from 'node:module';
import { isMainThread } from 'node:worker_threads';
import { type Edit, editing } from '../../harness/edited-modules.ts';

const records = 'registry/records';
const endless = "{ owners: ['acl/mode'] }";

/** `report`: what the simulator must say. It says that of all leaks that grow at the end of one run. */
export const oldLeaks: Readonly<Record<string, { report: RegExp; edit: Edit }>> = {
  'token-uses': {
    report: /acl-use\/tokens\/ grew/,
    edit: [`${records}/access/acl-records`, "{ owners: ['acl/tokens/ACCESSOR'] }", endless],
  },
  notes: { report: /notes\/ grew/, edit: [`${records}/journal/change-note`, "{ owners: ['nodes/NODE'] }", endless] },
  reports: {
    report: /callers\/ grew/,
    edit: [`${records}/reports/usage-record`, 'countMax: 10_000,', `...${endless}, countMax: undefined,`],
  },
  journal: { report: /journal\/ grew/, edit: [`${records}/journal/journal-batch`, '{ keepsLast: true }', endless] },
  vacancies: {
    report: /vacant\/ grew/,
    edit: [`${records}/reports/empty-services`, "for the service is on'", `', ${endless}`],
  },
  'join-tokens': {
    report: /join\/tokens\/ grew/,
    edit: [`${records}/access/join-records`, "until you revoke it'", `', ${endless}`],
  },
  'earlier-values': {
    report: /versions\/ grew/,
    edit: [`${records}/kv/history-records`, "'the stored value was replaced or deleted'", `'', ${endless}`],
  },
  series: { report: /series grew/, edit: ['common/metrics/series-ages', '>= unusedSeriesMs', '< 0'] },
  permissions: { report: /permissions grew/, edit: ['server/join/role-sweeps', '!this.#parts.node.hasUsers', 'true'] },
  locks: { report: /the lock is free/, edit: ['access/join/end-access', 'await endSessionsOf(store, node)', ''] },
  'lost-reports': {
    report: /the report of job-\d+ is gone/,
    edit: ['access/identity/removal', "(lifetime.by === 'lease' || lifetime.withHost === true)", 'true'],
  },
  'drain-leases': {
    report: /the lease of a drain/,
    edit: ['registry/keeper/forget-drains', 'await this.#endLeases(events)', ''],
  },
};

export const load = editing(() => process.env.OLD_LEAKS!.split(',').map((name) => oldLeaks[name]!.edit));

if (isMainThread && process.env.OLD_LEAKS !== undefined) register(import.meta.url);
