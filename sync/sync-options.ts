// The settings that all syncs have, whatever their source.

import { joinOptions } from '../access/trust/join-options.ts';
import { clientOptions } from '../common/config/client-options.ts';
import { defineOptions, type OptionValues } from '../common/config/option.ts';
import { rowsIn } from '../common/config/option-rows.ts';

const section = 'Sync';

export const syncOptions = defineOptions({
  'cluster-name': rowsIn(section).text(
    'NAME',
    'unique name of the synced cluster in the registry; all replicas of one sync use the same name (required)',
  ),
  'keep-for': {
    kind: 'duration',
    default: '1h',
    minMs: 10_000,
    maxMs: 7 * 86_400_000,
    section,
    help: 'how long the instances stay registered after the last replica of this sync has stopped',
  },
  'listen-metrics-urls': {
    kind: 'url-list',
    default: '',
    section,
    help: 'http:// addresses for /metrics, /readyz and /livez',
  },
  join: {
    ...joinOptions.join,
    section: 'Cluster',
    help: 'join a secure cluster with this token from "rollcall join-token create --sync NAME"',
  },
  'join-file': { ...joinOptions['join-file'], section: 'Cluster' },
  ...clientOptions,
});

export type SyncValues = OptionValues<typeof syncOptions>;
