// Options that determine who may use a core node: certificates (tls-options.ts), web pages, and the
// tokens of authenticated users.

import { browserOptions } from '../../common/config/browser-options.ts';
import { defineOptions } from '../../common/config/option.ts';
import { rowsIn } from '../../common/config/option-rows.ts';
import { clientLimitDefaults } from '../service/client-limits.ts';
import { tlsOptions } from './tls-options.ts';

const section = 'Security';
const { duration, flag, text } = rowsIn(section);
const perClient = { section, kind: 'integer', min: 0 } as const;
const base = { section, hidden: true, status: 'ignored' } as const;

export const securityOptions = defineOptions({
  ...tlsOptions,
  ...browserOptions,
  'auth-token': {
    kind: 'string',
    default: 'simple',
    placeholder: 'simple|jwt,…',
    section,
    help: 'type of token that clients get when they authenticate: simple, or jwt,sign-method=METHOD,priv-key=FILE,pub-key=FILE,ttl=5m',
  },
  'auth-token-ttl': { ...duration('300s', 'how long a simple token is valid after its last use'), bare: 's' },
  'bcrypt-cost': {
    kind: 'integer',
    default: 10,
    section,
    help: 'bcrypt cost of password hashes, from 4 to 31; each step doubles the time to check a password',
  },
  'audit-log': text(
    'FILE',
    'file for the audit log: one JSON line for each change and each refused call, with the user who made the call',
  ),
  'audit-log-reads': flag('also record reads, watches and keepalives in the audit log'),
  'audit-log-file-size': {
    kind: 'size',
    default: '100MiB',
    min: 4 * 1024 * 1024,
    section,
    help: 'size at which the audit log is renamed to FILE.1 and a new file started',
  },
  'audit-log-files': {
    kind: 'integer',
    default: 10,
    min: 1,
    max: 1_000,
    section,
    help: 'how many files of the audit log to keep, including the current one',
  },
  'max-requests-per-client': {
    ...perClient,
    default: clientLimitDefaults.requests,
    help: 'limit of requests in progress for each client (a user, or the IP address of an unauthenticated caller); 0 means no limit',
  },
  'max-streams-per-client': {
    ...perClient,
    default: clientLimitDefaults.streams,
    help: 'limit of watch streams, keepalive streams and pending locks for each client; 0 means no limit',
  },
  'max-watches-per-client': {
    ...perClient,
    default: clientLimitDefaults.watches,
    help: 'limit of watches for each client; 0 means no limit',
  },
  'max-leases-per-client': {
    ...perClient,
    default: clientLimitDefaults.leases,
    help: 'limit of live leases that this member has granted to one client; 0 means no limit',
  },
  'unsafe-no-fsync': {
    ...base,
    kind: 'boolean',
    default: false,
    because: 'what was acknowledged is on disk here, always',
    help: 'acknowledge before the disk has it',
  },
});
