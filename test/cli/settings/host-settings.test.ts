// Client commands without --endpoints on a host with the package: they find the cluster in the
// environment file of the units.

import test from 'ava';
import { endpointFindings } from '../../../cli/doctor/cluster-findings.ts';
import { ExitError } from '../../../cli/exit-error.ts';
import { globalOptions } from '../../../cli/settings/global-options.ts';
import { withHostSettings } from '../../../cli/settings/host-settings.ts';
import { machineAdvice, withSettingsHint } from '../../../cli/settings/settings-hint.ts';
import { defaultValues } from '../../../common/config/load-options.ts';
import { startCoreNode } from '../core-node.ts';
import { runToEnd, type VerbOptions } from '../verb-run.ts';

const quick = { ETCDCTL_DIAL_TIMEOUT: '200ms', ETCDCTL_COMMAND_TIMEOUT: '500ms' };

/** `rollcall get k` on a host with this file, as a user without any variables. */
const get = (hostSettings: VerbOptions['hostSettings'], ...flags: readonly string[]) =>
  runToEnd([...flags, 'get', 'k'], { env: quick, ...(hostSettings === undefined ? {} : { hostSettings }) });

test('commands reach the cluster that the file names, but not as the user in it', async (t) => {
  const endpoint = await startCoreNode(t);
  const hostSettings = () =>
    `#ROLLCALL_ENDPOINTS=x\nROLLCALL_ENDPOINTS=http://${endpoint}\nROLLCALL_USER=rollcall-dns\n`;
  const succeed = async (...argv: string[]): Promise<string> => {
    const { exitCode, stdout, stderr } = await runToEnd(argv, { hostSettings });
    t.is(exitCode, 0, `${argv.join(' ')}: ${stderr}`);
    return stdout;
  };
  await succeed('put', 'k', 'v');
  t.is(await succeed('get', 'k'), 'k\nv\n');
  await succeed('user', 'add', 'root:secret');
  await succeed('user', 'grant-role', 'root', 'root');
  await succeed('auth', 'enable');
  const { stderr } = await runToEnd(['get', 'k'], { hostSettings });
  t.regex(
    stderr,
    /user name is empty; ROLLCALL_USER in \S+ is only for services: name a user with --user or ROLLCALL_USER\n$/,
  );
  t.is(await succeed('--user', 'root:secret', 'get', 'k'), 'k\nv\n');
});

test('a failed connection says where the endpoints came from', async (t) => {
  const dead = 'ROLLCALL_ENDPOINTS=http://127.0.0.1:1\n';
  const cases: readonly (readonly [VerbOptions['hostSettings'], RegExp])[] = [
    [
      () => dead,
      /127\.0\.0\.1:1: .*; the endpoints are those of ROLLCALL_ENDPOINTS in \/etc\/rollcall\/rollcall\.env\n$/,
    ],
    [
      () => `${dead}ROLLCALL_LISTEN_CLIENT_URLS=http://10.0.0.1:2379,http://127.0.0.1:2\n`,
      /127\.0\.0\.1:2: .*; the endpoints are those of ROLLCALL_LISTEN_CLIENT_URLS in /,
    ],
    [() => 'ROLLCALL_LISTEN_CLIENT_URLS=http://0.0.0.0:3\n', /127\.0\.0\.1:3: /],
  ];
  for (const [hostSettings, expected] of cases) t.regex((await get(hostSettings)).stderr, expected);
  const env = { ...quick, ROLLCALL_ENDPOINTS: '127.0.0.1:4' };
  const { stderr } = await runToEnd(['get', 'k'], { env, hostSettings: () => dead });
  t.regex(stderr, /127\.0\.0\.1:4: .*; the endpoints are those of ROLLCALL_ENDPOINTS\n$/);
  t.regex((await get(() => dead, '--endpoints=127.0.0.1:5')).stderr, /127\.0\.0\.1:5: [^;]*\n$/);
});

test('a setting that the user may not read is named, and so is the way out', async (t) => {
  const key = () => 'ROLLCALL_ENDPOINTS=https://127.0.0.1:1\nROLLCALL_CERT=/dev/null\nROLLCALL_KEY=/no/key.pem\n';
  const noKey = await get(key);
  t.is(noKey.exitCode, 1);
  t.regex(noKey.stderr, /^Error: ROLLCALL_KEY in \/etc\/rollcall\/rollcall\.env: \/no\/key\.pem: cannot be read: /);
  const wrong = await get(() => 'ROLLCALL_ENDPOINTS=ftp://x\n');
  t.regex(wrong.stderr, /^Error: \/etc\/rollcall\/rollcall\.env: ROLLCALL_ENDPOINTS: .* is not valid/);
  const readFile = (): string => {
    throw Object.assign(new Error('permission denied'), { code: 'EACCES' });
  };
  const host = withHostSettings(defaultValues(globalOptions), new Map(), readFile);
  const refused = new ExitError(1, 'no endpoint is available (http://127.0.0.1:2379: connect ECONNREFUSED)');
  const hinted = withSettingsHint(refused, { host, endpoints: undefined, isAnonymous: true }) as ExitError;
  t.regex(hinted.message, /you may not read \S+: run the command as root, or name a core node with --endpoints/);
  const unhealthy = new ExitError(1, 'unhealthy cluster', { cause: refused });
  const explained = withSettingsHint(unhealthy, { host, endpoints: undefined, isAnonymous: true }) as ExitError;
  t.regex(explained.message, /^unhealthy cluster; no endpoints were given, and you may not read /);
  const asked = [{ endpoint: '127.0.0.1:2379', status: refused, facts: {}, askedMs: 0 }];
  const [finding] = endpointFindings(asked, 0, machineAdvice({ host, endpoints: undefined, isAnonymous: true }));
  t.regex(finding!.advice, /run the command as root/);
});

test('core nodes of several clusters stop only the commands that need a cluster', async (t) => {
  const findMachine = () => ({ problem: 'which one?' });
  t.like(await runToEnd(['version'], { findMachine }), { exitCode: 0, stderr: '' });
  for (const argv of [['get', 'k'], ['doctor'], ['endpoint', 'health'], ['service', 'list']])
    t.like(await runToEnd(argv, { findMachine }), { exitCode: 1, stderr: 'Error: which one?\n' });
});
