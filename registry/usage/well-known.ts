// The budget of a large fleet for reports of errors. Ten reporters say as much as 6,000, so the keeper lists the
// failures that enough hosts have reported, and other hosts read that list instead of writing.

import { hash } from 'node:crypto';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get, put, remove } from '../../common/wire/api/txn.ts';
import type { TermContext } from '../keeper/keeper-calls.ts';
import { keeperRecord } from '../records/keeper/keeper-keys.ts';
import {
  enoughReporters,
  type OutlierReport,
  reportedKey,
  wellKnownMax,
  wellKnownRecord,
} from '../records/reports/proxy-reports.ts';
import type { HostOutliers } from './troubles.ts';

const gatherMs = 100;
const restMs = 1_000;
const timeoutMs = 3_000;

/** Equal for complaints that say the same about one instance. Every host that sees errors reads the list, so it is short. */
function markOf(complaint: OutlierReport): string {
  return hash('sha256', `${reportedKey(complaint)} ${complaint.kind}`, 'base64url').slice(0, 8);
}

/** Resolves with a test for whether enough hosts have reported the same. Never rejects: in doubt, a host reports. */
export async function readWellKnown(
  service: Pick<Service, 'txn'>,
  prefix?: string,
): Promise<(complaint: OutlierReport) => boolean> {
  const success = [
    get({ key: Buffer.from(wellKnownRecord.under(prefix).key()), serializable: true }),
    get({ key: Buffer.from(keeperRecord.under(prefix).key()), serializable: true, keysOnly: true }),
  ];
  try {
    const { responses } = await service.txn(TxnRequest.create({ success }), outgoingCall({ timeoutMs }));
    const [list, keeper] = responses.map(({ responseRange }) => responseRange?.kvs[0]);
    // Nobody keeps the list of an earlier keeper up to date.
    const isCurrent = list !== undefined && keeper !== undefined && list.modRevision > keeper.createRevision;
    const marks = new Set(isCurrent ? wellKnownRecord.parse(list.value) : []);
    return (complaint) => marks.has(markOf(complaint));
  } catch {
    return () => false;
  }
}

/** The keeper's side. */
export class WellKnownList {
  readonly #context: TermContext;
  readonly #task: Task;
  #reports: ReadonlyMap<string, HostOutliers> = new Map();
  /** What this keeper has written. Undefined after a write that may have failed. */
  #written: string | undefined = '[]';

  constructor(context: TermContext) {
    this.#context = context;
    this.#task = new Task(context, { name: 'list the well-known errors', isPatient: true, run: () => this.#write() });
  }

  see(reports: ReadonlyMap<string, HostOutliers>): void {
    this.#reports = reports;
    if (reports.size >= enoughReporters || this.#written !== '[]') this.#task.want(gatherMs);
  }

  close(): void {
    void this.#task.stop();
  }

  async #write(): Promise<void> {
    const { prefix, term } = this.#context;
    const reporters = new Map<string, Set<string>>();
    for (const { complaints, node } of this.#reports.values()) {
      for (const mark of complaints.map(markOf)) reporters.set(mark, (reporters.get(mark) ?? new Set()).add(node));
    }
    const marks = [...reporters].flatMap(([mark, nodes]) => (nodes.size >= enoughReporters ? mark : []));
    const text = JSON.stringify(marks.sort().slice(0, wellKnownMax));
    // Each count looks at all complaints, so with more of them it is made less often.
    this.#task.rest(Math.min(restMs, this.#reports.size));
    if (text === this.#written) return;
    this.#written = undefined;
    await term.write([
      marks.length === 0 ? remove(wellKnownRecord.under(prefix).key()) : put(wellKnownRecord.under(prefix).key(), text),
    ]);
    this.#written = text;
  }
}
