// The parts of the process that client verbs use: the standard streams, the network,
// signals.

import { uptime } from 'node:os';
import { fetchKeys } from '../access/login/fetch-keys.ts';
import { openProvider } from '../access/sign-on/provider.ts';
import { exchange } from '../access/trust/join-exchange.ts';
import { remoteAccess } from '../access/trust/remote-access.ts';
import { openLocalAgent } from '../cli/local-agent.ts';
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
import { tcpReach, testPort } from '../registry/keeper/tcp-reach.ts';
import { withOwnLibraries } from './library-path.ts';
import { outliveReader, writeOutput } from './process-shell.ts';
import type { RunContext } from './run-role.ts';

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
    senses: realSenses,
    openClient: networkClient,
    remoteAccess,
    reach: tcpReach,
    testPort,
    fetchKeys,
    openProvider,
    exchange,
    readFile: readUserText,
    findMachine: findMachineSettings,
    openAgent: (named) => openLocalAgent(context.shell.env, named),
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
