// A command's way into another datacenter, with the same files as the hosts use, or through the agent.

import { silentLogger } from '../../common/log.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { withFormatGuard } from '../../registry/records/format-guard.ts';
import { keeperRecord } from '../../registry/records/keeper/keeper-keys.ts';
import type { DatacenterRecord } from '../../registry/records/routing/datacenter-record.ts';
import type { Session } from '../session.ts';

/** A command that can do without a datacenter does not wait longer for it. */
const callMsMax = 3_000;

export interface OpenSession extends Session {
  close(): Promise<void>;
}

/** Throws if the files of this host are wrong. */
export function openRemote(session: Session, record: DatacenterRecord): OpenSession {
  const { agent, clock, global, random, readFile, remoteAccess } = session;
  const environment = { clock, random, log: silentLogger };
  const client =
    agent?.client(record.name) ?? remoteAccess(record, { directory: global.datacenterDir, readFile }).open(environment);
  const call = () => session.call(Math.min(global.commandTimeout, callMsMax));
  return { ...session, client: withFormatGuard(client, environment), call, close: () => client.close() };
}

/** Rejects if the files of this host are wrong, or if `use` does. */
export async function inRemote<T>(
  session: Session,
  record: DatacenterRecord,
  use: (remote: Session) => Promise<T>,
): Promise<T> {
  const remote = openRemote(session, record);
  try {
    return await use(remote);
  } finally {
    await remote.close();
  }
}

/** Reads a key of the registry there. Resolves with the id of the cluster in hex. */
export async function readClusterId({ call, client }: Session): Promise<string> {
  const { header } = await client.range(
    RangeRequest.create({ key: Buffer.from(keeperRecord.key()), keysOnly: true }),
    call(),
  );
  return header?.clusterId ? header.clusterId.toString(16) : '';
}

/** Why this host cannot read the datacenter; undefined if it can. */
export function linkProblem(session: Session, record: DatacenterRecord): Promise<string | undefined> {
  return inRemote(session, record, readClusterId).then(() => undefined, messageOf);
}
