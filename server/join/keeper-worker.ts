// The thread in which a core node is a candidate for the keeper of the registry. It is a client of
// its own member like any other, so its work cannot delay Raft.

import { parentPort, workerData } from 'node:worker_threads';
import { MemberNews } from '../../common/client/endpoints/member-news.ts';
import { networkClient } from '../../common/client/network-client.ts';
import { hostNetwork } from '../../common/host/host-network.ts';
import { type LogFields, type Logger, type LogLevel, silentLogger } from '../../common/log.ts';
import { realClock as clock } from '../../common/runtime/real-clock.ts';
import { systemRandom as random } from '../../common/runtime/system-random.ts';
import { TaskList } from '../../common/runtime/tasks/task-list.ts';
import { readClientTls } from '../../common/tls/client-tls.ts';
import { createKeeper } from '../../registry/create-keeper.ts';
import { HealthCounter } from '../../registry/health-counter.ts';
import { failsCheck } from '../../registry/keeper/repeat-check.ts';
import { probePort } from '../../registry/keeper/tcp-reach.ts';
import { MemberAnnouncements } from '../../registry/member-announcements.ts';
import { defaultPrefix as prefix } from '../../registry/records/declaration.ts';
import { withFormatGuard } from '../../registry/records/format-guard.ts';
import { keeperRecord } from '../../registry/records/keeper/keeper-keys.ts';
import { asCoreNode } from './core-probe.ts';
import type { KeeperLine, KeeperSettings } from './keeper-thread.ts';

function forwardingLog(shared: LogFields): Logger {
  const at = (level: LogLevel) => (message: string, fields?: LogFields) =>
    parentPort!.postMessage({ level, message, fields: { ...shared, ...fields } } satisfies KeeperLine);
  const child = (more: LogFields): Logger => forwardingLog({ ...shared, ...more });
  return { error: at('error'), warn: at('warn'), info: at('info'), debug: at('debug'), child };
}

const { advertisedUrl, endpoint, files, name } = workerData as KeeperSettings;
const log = forwardingLog({ role: 'keeper' });
const tls = readClientTls({ ...files, insecureSkipTlsVerify: false });
// The member reports its own state, and that of its certificates.
const client = networkClient({ endpoints: [endpoint], tls, clock, random, log: silentLogger });
const service = withFormatGuard(client, { clock, log });
const tasks = new TaskList();
tasks.onChange(() => parentPort!.postMessage(tasks.all().filter(({ failure }) => failure?.isLasting)));
const parts = { service, clock, random, log, tasks, prefix };
const keeper = createKeeper(
  { ...parts, name, onVacant: (names) => parentPort!.postMessage(names.length) },
  {
    reach: asCoreNode(probePort, { advertisedUrl, clock, network: hostNetwork }),
    failsCheck: (address, check) => failsCheck(address, check, clock),
  },
);
const announcements = new MemberAnnouncements({ ...parts, news: new MemberNews(), isKeeper: () => keeper.isKeeper });
const election = keeperRecord.follow({ ...parts, onChange: () => keeper.see(election.values.size > 0) });
const counter = new HealthCounter({
  ...parts,
  isKeeper: () => keeper.isKeeper,
  onCounts: (counts) => parentPort!.postMessage({ counts }),
});
keeper.start();

parentPort!.on('message', async (order: 'count' | 'stop') => {
  if (order === 'count') return counter.want();
  counter.close();
  election.close();
  announcements.close();
  await keeper.close();
  process.exit();
});
