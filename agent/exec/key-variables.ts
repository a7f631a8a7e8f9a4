// Turns Consul's keys below a folder into environment variables, for `rollcall run --env-from`. Pure.
//
// Worked example: below `shop/`, the keys `shop/DB_URL` and `shop/cache/max-age` become `DB_URL` and `cache_max_age`.

import { isUtf8 } from 'node:buffer';
import type { KvEntry } from '../../registry/records/kv/kv-entry.ts';
import { keyBytes } from '../../registry/records/kv/kv-records.ts';

/** Linux refuses to start a program with a longer variable. */
const variableBytesMax = 128 * 1024 - 1;
const problemsMax = 5;

/**
 * The permission to write a key must not be one to run code on a host, or to read its traffic. These variables say
 * which code a program loads, where it connects, or whom it trusts. `*` stands for any text, and case does not count.
 */
const forbidden = `
  PATH HOME SHELL TMPDIR EDITOR VISUAL PAGER XDG_* LD_* DYLD_* GLIBC_TUNABLES GCONV_PATH LOCPATH NLSPATH MALLOC_*
  IFS ENV CDPATH BASH_* BASHOPTS SHELLOPTS PS4 PROMPT_COMMAND ZDOTDIR
  NODE_OPTIONS NODE_PATH NODE_REPL_* NPM_CONFIG_* YARN_* BUN_OPTIONS PYTHON* PIP_* PERL* RUBY* GEM_* BUNDLE_* LUA_*
  PHPRC PHP_INI_* JAVA_HOME *JAVA_OPT* JAVA_TOOL_OPTIONS JVM_OPTS CLASSPATH DOTNET_STARTUP_HOOKS DOTNET_ROOT CORECLR_*
  ERL_* GOFLAGS GIT_SSH* GIT_CONFIG* GIT_EXEC_PATH GIT_DIR GIT_PROXY_COMMAND GIT_EXTERNAL_DIFF *_ASKPASS
  HTTP_PROXY HTTPS_PROXY ALL_PROXY GRPC_PROXY HOSTALIASES LOCALDOMAIN RES_OPTIONS
  OPENSSL_* SSL_CERT_DIR SSL_CERT_FILE SSLKEYLOGFILE *_CA_BUNDLE NODE_EXTRA_CA_CERTS NODE_TLS_REJECT_UNAUTHORIZED
  NOTIFY_SOCKET LISTEN_FDS LISTEN_PID ROLLCALL_* CONSUL_HTTP_* ETCDCTL_*`;
const forbiddenName = new RegExp(`^(?:${forbidden.trim().replace(/\s+/g, '|').replaceAll('*', '.*')})$`, 'i');

/** These fit a pattern above, but are ordinary settings. LaunchDarkly's names begin with LD_. */
const harmlessName =
  /^(?:PYTHON(?:UNBUFFERED|DONTWRITEBYTECODE|FAULTHANDLER|HASHSEED|UTF8)|LD_(?:SDK_KEY|MOBILE_KEY|CLIENT_SIDE_ID))$/;

/** Keys and `folder` are in latin1. Throws an Error, which has no value, unless each key has a variable of its own. */
export function keyVariables(folder: string, entries: readonly Pick<KvEntry, 'key' | 'value'>[]): Map<string, string> {
  const [variables, problems] = [new Map<string, string>(), [] as string[]];
  // Consul's page makes a key with a slash at its end for each folder.
  for (const { key, value } of entries.filter((entry) => !entry.key.endsWith('/'))) {
    const name = key.slice(folder.length).replace(/[/.-]/g, '_');
    const problem = variables.has(name) ? `another key sets ${name} too` : problemOf(name, value);
    if (problem !== undefined) problems.push(`${keyBytes(key)}: ${problem}`);
    variables.set(name, value.toString());
  }
  if (problems.length === 0) return variables;
  const more = problems.length > problemsMax ? `; and ${problems.length - problemsMax} more` : '';
  throw new Error(
    `${problems.slice(0, problemsMax).join('; ')}${more}; change such keys, or move them out of the folder`,
  );
}

function problemOf(name: string, value: Buffer): string | undefined {
  if (!/^[A-Za-z_]\w*$/.test(name)) return 'its name is not that of a variable';
  // An interactive shell reads the file that ENV names. A plain word is the name of a stage.
  const isHarmless = harmlessName.test(name) || (name.toUpperCase() === 'ENV' && /^[\w-]*$/.test(value.toString()));
  if (forbiddenName.test(name) && !isHarmless) return `a key may not set ${name}`;
  if (value.includes(0) || !isUtf8(value)) return 'its value is not text';
  return name.length + 1 + value.length > variableBytesMax ? 'its value is too long for a variable' : undefined;
}
