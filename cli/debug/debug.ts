// `debug`: writes one archive for a bug report. This file lists its parts, and collects them side by side
// within limits of time and size. shareable.ts decides which texts may be in it.

import { arch, availableParallelism, loadavg, release, totalmem, type } from 'node:os';
import { withoutJoinTokens } from '../../access/trust/join-token.ts';
import type { Environment } from '../../common/config/environment.ts';
import { withoutLines } from '../../common/config/rejected-values.ts';
import { ownAgentAt } from '../../common/consul/own-agent.ts';
import { readEnvironmentFile } from '../../common/files/environment-file.ts';
import { runTool } from '../../common/host/run-tool.ts';
import { withDeadline } from '../../common/runtime/at-most.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { maskUrls } from '../../common/runtime/mask-urls.ts';
import { formatSize } from '../../common/runtime/units.ts';
import { productVersion } from '../../common/version.ts';
import { domainFlag, examine } from '../doctor/doctor.ts';
import { exitCodes, orExit } from '../exit-error.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import type { MachineAdvice } from '../settings/settings-hint.ts';
import { readCore, readRegistryStatus } from '../status/read-status.ts';
import { defineVerb, durationFlag, listFlag, type Verb } from '../verb.ts';
import { writeArchive } from './archive.ts';
import { isOurs, shareableFinding, shareableLog, shareableSettings, shareableValue } from './shareable.ts';

const archiveBytesMax = 64 * 1024 * 1024;
const logLinesMax = 2_000;
const metricsMs = 5_000;
const units = ['server', 'host', 'agent', 'dns', 'proxy', 'guard'].map((role) => `rollcall-${role}`);

/** Adds a file. Values other than strings become JSON, and an Error is the reason why the file is missing. */
type Add = (name: string, content: unknown) => void;
type Parts = Record<string, (add: Add) => Promise<void>>;

export const debug: Verb = defineVerb({
  name: 'debug',
  usage: '[flags] [FILE]',
  summary: 'writes one archive for a bug report, without secrets or the values of keys',
  details: 'It also works while the cluster is down, and lists what it could not collect. It never replaces a file.',
  options: {
    domain: domainFlag,
    log: listFlag('FILE', "a log file to read in place of systemd's journal"),
    timeout: durationFlag('1m', 'what has not arrived by then is left out', { minMs: 1_000 }),
  },
  async run({ advice, args, session, values }) {
    if (args.length > 1) throw usageError('debug takes at most one argument, the name of the archive');
    const nowMs = session.clock.wallMs();
    const folder = `rollcall-debug-${new Date(nowMs).toISOString().replace(/[-:]|\.\d+/g, '')}`;
    const [file = `${folder}.tar.gz`] = args;
    const [files, missing] = [new Map<string, string>(), new Map<string, string>()];
    let bytes = 0;
    const settings = readVariables(session);
    // An error may quote a value that is left out, for example as a path.
    const given = [...settings.values()].flatMap((each) => (each instanceof Error ? [] : Object.entries(each)));
    const hidden = given.flatMap(([name, it = '']) => (isOurs(name) && shareableValue(name, it) !== it ? it : []));
    const shareable = (text: string): string => withoutJoinTokens(maskUrls(withoutLines(text, hidden, 0)));
    const add: Add = (name, content) => {
      if (content instanceof Error) return void missing.set(name, shareable(messageOf(content)));
      const replacer = (key: string, it: unknown) =>
        /^(?:text|advice|problem)$/.test(key) && typeof it === 'string' ? shareable(it) : it;
      const text = typeof content === 'string' ? content : `${JSON.stringify(content, replacer, 1)}\n`;
      if (bytes + text.length > archiveBytesMax)
        return add(name, new Error(`more than ${formatSize(archiveBytesMax)}`));
      bytes += text.length;
      files.set(`${folder}/${name}`, text);
    };
    const parts = { ...machineParts(session, values.log, settings), ...clusterParts(session, advice, values.domain) };
    const late = (): never => {
      throw new Error('not complete within --timeout');
    };
    const collected = Object.entries(parts).map(([name, collect]) =>
      withDeadline(session.clock, values.timeout, collect(add), late).catch((error: Error) => add(name, error)),
    );
    await Promise.all(collected);
    const lines = [...missing].map(([name, reason]) => `${name}: ${reason}\n`).sort();
    files.set(`${folder}/missing.txt`, lines.join(''));
    const json = JSON.stringify({ file, missing: Object.fromEntries(missing) });
    await orExit(writeArchive(file, files, nowMs), exitCodes.error, 'cannot write the archive');
    const text = `${lines.map((line) => `not collected: ${line}`).join('')}wrote ${file}\n`;
    session.out.write(session.printer.format === 'json' ? `${json}\n` : text);
    return 0;
  },
});

/** By the file that has them. */
function readVariables(session: Session): ReadonlyMap<string, Environment | Error> {
  const settings = new Map<string, Environment | Error>([['environment', session.env]]);
  for (const path of ['rollcall', ...units].map((name) => `/etc/rollcall/${name}.env`)) {
    try {
      settings.set(path, readEnvironmentFile(session.readFile(path)).variables);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') settings.set(path, error as Error);
    }
  }
  return settings;
}

function machineParts(session: Session, logs: readonly string[], variables: ReturnType<typeof readVariables>): Parts {
  const journal = [
    'journalctl',
    '--quiet',
    '--output=cat',
    `--lines=${logLinesMax}`,
    ...units.map((it) => `--unit=${it}`),
  ];
  const commands = logs.length === 0 ? [journal] : logs.map((path) => ['tail', '-n', `${logLinesMax}`, '--', path]);
  const logParts = commands.map((argv, at): [string, Parts[string]] => {
    const name = `log-${at + 1}.txt`;
    const none = new Error('no line of Rollcall can be read; run this as root, or name a file with --log');
    return [name, async (add) => add(name, shareableLog(await runTool({ argv })) || none)];
  });
  return {
    'machine.json': async (add) => {
      const size = { processors: availableParallelism(), memoryBytes: totalmem(), load: loadavg() };
      add('machine.json', {
        rollcall: productVersion,
        node: process.version,
        os: `${type()} ${release()} ${arch()}`,
        ...size,
      });
    },
    'settings.json': async (add) => {
      const settings: Record<string, unknown> = {};
      for (const [path, each] of variables) {
        if (each instanceof Error) add(path, each);
        else settings[path] = shareableSettings(each);
      }
      add('settings.json', settings);
    },
    'metrics-host.txt': async (add) => {
      const { url } = ownAgentAt(session.env.CONSUL_HTTP_ADDR ?? '');
      add('metrics-host.txt', await session.fetchText(`${url}/metrics`, metricsMs));
    },
    ...Object.fromEntries(logParts),
  };
}

function clusterParts(session: Session, advice: MachineAdvice, domain: string): Parts {
  return {
    'doctor.json': async (add) => {
      const { findings, reports } = await examine(session, advice, domain);
      add('doctor.json', findings.map(shareableFinding));
      for (const { member, text } of reports) {
        const refused = new Error('it does not answer, or serves metrics only to a certificate');
        add(`metrics-core-${member.replace(/[^\w.-]/g, '_').slice(0, 48)}.txt`, text.startsWith('#') ? text : refused);
      }
    },
    'the registry': async (add) => {
      const core = await readCore(session);
      add('core-nodes.json', core);
      const registry = await readRegistryStatus(session, core);
      if (typeof registry === 'string') throw new Error(registry);
      const nodes = registry.hosts.map(({ address, end, node, passing, release, since, status, total }) => {
        return { node, address, status, end, since, passing, total, release };
      });
      add('nodes.json', nodes);
      add(
        'services.json',
        registry.services.map(({ condition, passing, service, total }) => ({ service, condition, passing, total })),
      );
    },
  };
}
