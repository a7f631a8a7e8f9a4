// What an agent learns from the registry before it publishes anything, because that ends the lease
// of the last agent. The data directory may be out of date: the disk was full or read-only, and the
// registry says which changes it refused (publish/agent-memory.ts). Or it may lack
// registrations: it is damaged or new, or belongs to another user. The registry still has those,
// under the lease of the last agent.

import type { HostAddress } from '../../common/client/host-address.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import type { AgentMemory } from '../publish/agent-memory.ts';
import { HeldInstances, inheritedInstances, type LastAgent, previousInstances } from '../publish/previous-records.ts';
import { nodeSubject } from '../state/maintenance.ts';
import { recoveredEntries, restore } from '../state/restore.ts';
import { chosenChecks } from '../state/row.ts';
import type { ServiceTable } from '../state/service-table.ts';
import type { RegistrationStore } from '../store/registration-store.ts';
import type { FileSource } from './file-source.ts';

const retryMs = 500;
/** While the cluster answers other calls. */
const attemptsMax = 5;
/** An overload passes, so its refusals count for less. */
const overloadWeight = 1 / 8;
/**
 * The pauses after the searches for holds. The keeper decides within ten seconds, or nobody does. A new host hardly
 * ever has a hold, and a whole fleet may be new.
 */
const heldPausesMs = { damaged: [2_000, 2_000, 2_000, 2_000, 2_000, 2_000], new: [5_000, 5_000, 2_000] } as const;

export interface RecoveryOptions {
  readonly table: ServiceTable;
  readonly files: FileSource;
  readonly hostAddress: HostAddress;
  readonly store: RegistrationStore;
  readonly memory: AgentMemory;
  readonly last: LastAgent;
  readonly leaseTtlMs: number;
  readonly service: Service;
  readonly udpPorts: () => ReadonlySet<number>;
  /** The lease of this agent. Without one, the cluster does not answer, and nothing is put. */
  readonly leaseId: () => bigint | undefined;
  readonly isStopped: () => boolean;
  /** Whether the `process` of a lease record runs on this machine. */
  readonly isRunning?: (process: string) => boolean;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface Recovery {
  /**
   * Resolves when held instances have been recovered too: with false if there was no agent before
   * this one, or if the registry has not said what that had.
   */
  readonly replacesPredecessor: Promise<boolean>;
}

/** Never rejects. */
export async function recoverRegistrations(options: RecoveryOptions): Promise<Recovery> {
  const { files, hostAddress, last, leaseTtlMs, log, memory, service, store, table } = options;
  const { isRunning = () => false } = options;
  const seen = new Set<string>();
  // Whatever the registry has of such a service is older than its end, even a hold of this agent's own lease.
  table.onEnded = (id) => seen.add(id);
  const remembered = await answered(options, () => memory.read());
  const facts = remembered ?? {};
  let isAnswered = remembered !== undefined;
  let hasFound = false;
  const find = async (read: () => Promise<readonly Instance[]>): Promise<readonly Instance[]> => {
    const instances = await answered(options, read);
    isAnswered &&= instances !== undefined;
    hasFound ||= instances !== undefined && instances.length > 0;
    return instances ?? [];
  };
  const holds = new HeldInstances(service, last.node);
  const findHeld = (): Promise<readonly Instance[]> => find(() => holds.read());
  files.recallOwners(facts.owners ?? {});
  const changed = await store.recall(facts.unsaved);
  const isDamaged = store.mayLack(last.leaseIds !== undefined);
  // A new directory does not show whether there was an agent before.
  const isNew = !isDamaged && store.mayLack(true);
  const recover = (instances: readonly Instance[]): void => {
    const address = hostAddress.current;
    // Without a journal, these may be those of another host with the same name.
    const isElsewhere = (it: Instance): boolean =>
      it.onHostAddress === true && address !== undefined && it.address !== address;
    const found = instances.filter((it) => !seen.has(it.id) && !isElsewhere(it) && !files.had(it.id));
    if (found.length === 0) return;
    for (const { id } of found) seen.add(id);
    const losses = {
      changed,
      isDamaged: isDamaged || isNew,
      leaseTtlMs,
      udpPorts: options.udpPorts(),
      nowMs: options.clock.wallMs(),
      nodeCheckIds: new Set(chosenChecks(table.row(nodeSubject)).map(({ id }) => id)),
    };
    const entries = found
      .flatMap((instance) => recoveredEntries(instance, table.row(instance.id), losses))
      .filter(([key, text]) => store.recover(key, text));
    const { parts } = restore(entries, { node: last.node });
    for (const [id, part] of parts) table.submit(id, { kind: 'stored', part });
    const services = [...parts].flatMap(([id, { api }]) => (api === undefined ? [] : id));
    if (services.length > 0) log.warn('recovered services from the registry', { services: services.join(' ') });
  };
  let followed = Promise.resolve();
  if (changed.size > 0 || isDamaged) {
    // Without changes, the facts may be those of a host with the same name.
    const leaseId = changed.size > 0 ? facts.leaseId : undefined;
    const leaseIds = leaseId === undefined ? last.leaseIds : [...new Set([...(last.leaseIds ?? []), leaseId])];
    recover(await find(() => previousInstances(service, { ...last, leaseIds })));
    followed = followHeld(options, heldPausesMs.damaged, findHeld, recover);
  } else if (isNew) {
    const successor = { node: last.node, address: () => knownAddress(hostAddress), isRunning };
    recover(await find(() => inheritedInstances(service, successor)));
    followed = followHeld(options, heldPausesMs.new, findHeld, (held) =>
      recover(held.filter(({ address, onHostAddress }) => onHostAddress && address === hostAddress.current)),
    );
  }
  followed = followed.finally(() => {
    table.onEnded = undefined;
  });
  store.onUnsaved = () => memory.changed();
  memory.begin(() => ({ unsaved: store.unsaved, leaseId: options.leaseId(), owners: files.contestedOwners }));
  return { replacesPredecessor: followed.then(() => isAnswered && (hasFound || !isNew)) };
}

function knownAddress({ current, problem }: HostAddress): string {
  if (current === undefined) throw new Error(problem ?? 'the address of this host is not known yet');
  return current;
}

/**
 * If the lease has expired, the keeper may not have decided yet. It may even be this process.
 */
async function followHeld(
  { clock, isStopped }: RecoveryOptions,
  pausesMs: readonly number[],
  find: () => Promise<readonly Instance[]>,
  recover: (held: readonly Instance[]) => void,
): Promise<void> {
  for (const pauseMs of pausesMs) {
    if (isStopped()) return;
    const held = await find();
    if (!isStopped()) recover(held);
    await sleep(clock, pauseMs);
  }
}

/** Undefined if the cluster refuses, or the agent stops. */
async function answered<T>(options: RecoveryOptions, ask: () => Promise<T>): Promise<T | undefined> {
  const { clock, isStopped, leaseId, log } = options;
  for (let attempts = 0; !isStopped();) {
    try {
      return await ask();
    } catch (error) {
      if (leaseId() !== undefined) attempts += isApiError(error, 'tooManyRequests') ? overloadWeight : 1;
      if (attempts >= attemptsMax || isApiError(error, 'permissionDenied')) {
        log.warn('cannot learn from the registry what the last agent had registered', { error: messageOf(error) });
        return undefined;
      }
    }
    await sleep(clock, retryMs);
  }
  return undefined;
}
