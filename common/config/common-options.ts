// Options of every role in addition to its own table: logging and a configuration file. bin/ adds
// these rows to a role's table.

import { defineOptions } from './option.ts';
import { rowsIn } from './option-rows.ts';

const section = 'Logging';

export const commonOptions = defineOptions({
  'config-file': rowsIn('Configuration').text(
    'FILE',
    'YAML file with settings named like the flags; flags and environment variables override it',
  ),
  'log-level': {
    kind: 'enum',
    values: ['debug', 'info', 'warn', 'error', 'panic', 'fatal'],
    default: 'info',
    env: ['ROLLCALL_LOG_LEVEL'],
    section,
    help: 'lowest level of log lines to write',
  },
  'log-format': {
    kind: 'enum',
    values: ['text', 'json', 'console'],
    default: 'text',
    env: ['ROLLCALL_LOG_FORMAT'],
    section,
    help: 'text or JSON, one entry per line ("console" is etcd\'s name for text)',
  },
  'log-outputs': {
    kind: 'list',
    default: 'stderr',
    aliases: ['log-output'],
    placeholder: 'WHERE,…',
    env: ['ROLLCALL_LOG_OUTPUTS'],
    section,
    help: 'where to write the log: stderr, stdout, or files to append to',
  },
  debug: { kind: 'boolean', default: false, section, hidden: true, help: 'the same as --log-level=debug' },
});
