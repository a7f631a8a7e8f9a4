// Options for the dashboard of a core node: how long people stay signed in, and a port for their browsers.

import { defineOptions } from '../../common/config/option.ts';

const section = 'Dashboard';
const file = { kind: 'string', default: '', placeholder: 'FILE', section } as const;

export const dashboardOptions = defineOptions({
  'listen-dashboard-urls': {
    kind: 'url-list',
    default: '',
    section,
    help: 'additional addresses that serve only the dashboard, and ask for no client certificate',
  },
  'dashboard-cert-file': {
    ...file,
    help: "certificate for --listen-dashboard-urls, with its chain; default: the client port's",
  },
  'dashboard-key-file': { ...file, help: 'key of --dashboard-cert-file' },
  'dashboard-session-ttl': {
    kind: 'duration',
    default: '12h',
    minMs: 1_000,
    maxMs: 30 * 86_400_000,
    section,
    help: 'how long a person stays signed in to the dashboard',
  },
});
