// The parts of the process that client verbs use: the standard streams, the network,
// signals.

import { uptime } from 'node:os';
import { openProvider } from '../access/sign-on/provider.ts';
import { exchange } from '../access/trust/join-exchange.ts';
import { remoteAccess } from '../access/trust/remote-access.ts';
import type { SessionEnvironment } from '../cli/session.ts';
import { findMachineSettings } from '../cli/settings/own-machine.ts';
import { lookupSrv } from '../common/client/endpoints/srv-lookup.ts';
import { networkClient } from '../common/client/network-client.ts';
import { readUserText } from '../common/files/user-file.ts';
import { lookUpHost } from '../common/host/look-up-host.ts';
import { fetchText } from '../common/http/send-request.ts';
import { onProcessSignals } from '../common/job/job-signals.ts';
import { startWatchedJob } from '../common/job/watched-job.ts';
import { silentLogger } from '../common/log.ts';
import { realSenses } from '../network/bystanders/real-senses.ts';
import { withOwnLibraries } from './library-path.ts';
import type { RunContext } from './process-shell.ts';
import { outliveReader, writeOutput } from './process-shell.ts';

/** Returns to the start of the line and erases it. */
const eraseLine = '\r\x1b[K';

export function verbEnvironment(context: RunContext, otherCommands: readonly string[]): SessionEnvironment {
  return {
    ...context,
    env: context.shell.env,
    input: process.stdin,
    out: {
      write: writeOutput,
      outliveReader,
      complain: (line) => {
        process.stderr.write(`${line}\n`);
      },
      progress: (text) => {
        if (process.stderr.isTTY) process.stderr.write(`${eraseLine}${text}`);
      },
      showsProgress: process.stderr.isTTY,
      terminals: { stdout: process.stdout.isTTY, stderr: process.stderr.isTTY },
    },
    onInterrupt: (listener) => {
      for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, listener);
    },
    relaySignals: onProcessSignals,
    startJob: (options) => startWatchedJob(options, withOwnLibraries(process.env)),
    uptimeMs: () => uptime() * 1000,
    lookupSrv,
    lookUpHost,
    openClient: networkClient,
    remoteAccess,
    openProvider,
    exchange,
    senses: realSenses,
    fetchKeys: async (...source) => (await import('../access/login/fetch-keys.ts')).fetchKeys(...source),
    reach: async (...port) => (await import('../registry/keeper/tcp-reach.ts')).tcpReach(...port),
    testPort: async (...port) => (await import('../registry/keeper/tcp-reach.ts')).testPort(...port),
    readFile: readUserText,
    findMachine: findMachineSettings,
    openAgent: async (named) => (await import('../cli/local-agent.ts')).openLocalAgent(context.shell.env, named),
    fetchText: async (url, timeoutMs) => {
      const { status, text } = await fetchText({ url: new URL(url), timeoutMs, bytesMax: 64 * 1024 * 1024 });
      if (status !== 200) throw new Error(`HTTP status ${status}`);
      return text;
    },
    restoreSnapshot: async (request) => {
      const { restoreSnapshot } = await import('../server/snapshot-file/restore-snapshot.ts');
      return restoreSnapshot(request, { clock: context.clock, log: silentLogger });
    },
    ownResponder: async (flags) => (await import('./own-responder.ts')).ownResponder(flags, context.shell.env),
    otherCommands,
  };
}
