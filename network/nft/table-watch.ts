// Finds out at once when somebody changes a table, from the kernel's events.

import { once } from 'node:events';
import {
  attributesIn,
  type NetlinkMessage,
  NetlinkSocket,
  netlinkChannels,
  textAttribute,
} from '../../common/linux/netlink.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';

const retry = { minMs: 50, maxMs: 2_000 } as const;

/** In linux/netfilter/nf_tables.h, the types of messages up to NFT_MSG_DELRULE are about tables, chains and rules. */
const lastRuleType = 8;
/** Each of them begins with the family, and has the name of the table as its first attribute. */
const [familyOctets, tableAttribute] = [4, 1];
const families: Readonly<Record<string, number>> = { inet: 1, ip: 2 };

/** Gets true if the rules of the table must be listed again, and false if asking whether it is there will do. */
type OnChange = (isSeen: boolean) => void;

interface Following {
  readonly clock: Clock;
  readonly table: string;
  readonly onChange: OnChange;
  readonly signal: AbortSignal;
}

export function tableWatch(environment: TaskEnvironment, table: string, onChange: OnChange): Task {
  const { clock } = environment;
  const task: Task = new Task(environment, {
    name: 'watch the firewall',
    retry,
    isPatient: true,
    async run() {
      const socket = await NetlinkSocket.open(netlinkChannels.firewallEvents);
      if (socket === undefined) throw new Error('the kernel refuses a netlink socket');
      await follow(socket, { clock, table, onChange, signal: task.signal }).finally(() => socket.close());
    },
  });
  return task;
}

async function follow(socket: NetlinkSocket, { clock, onChange, signal, table }: Following): Promise<void> {
  const [family = '', name = ''] = table.split(' ');
  const nameAttribute = textAttribute(tableAttribute, name);
  const changesRules = ({ payload, type }: NetlinkMessage): boolean =>
    (type & 0xff) <= lastRuleType &&
    payload[0] === families[family] &&
    String(attributesIn(payload.subarray(familyOctets), tableAttribute)[0]) === `${name}\0`;
  const look = (): void => {
    if (signal.aborted) return;
    const { events, hasMore, isLost } = socket.takeEvents(nameAttribute);
    if (isLost || events.some(changesRules)) onChange(true);
    if (hasMore) clock.atTurnEnd(look);
  };
  socket.onEvents(look);
  look();
  onChange(false);
  if (!signal.aborted) await once(signal, 'abort');
}
