// Puts together the part of an agent that registers services: their table, the data directory and
// the registrar. It opens no port and touches no real resource, so the simulator runs it as it is.

import type { MachineMemory } from '../access/clones/machine-memory.ts';
import { atMost } from '../common/runtime/at-most.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { deniedProblems } from '../registry/publish/denied-key.ts';
import { NameClaim } from '../registry/publish/name-claim.ts';
import { Registrar } from '../registry/publish/registrar.ts';
import type { RegistrarOptions } from '../registry/publish/registrar-options.ts';
import { agentHolder, type HolderHost } from '../registry/records/leases/lease-record.ts';
import { Agent, type AgentOptions } from './agent.ts';
import type { DataDirectory } from './data-directory.ts';
import type { FileContent } from './definitions/definition-files.ts';
import { AgentMemory } from './publish/agent-memory.ts';
import { HostDrains } from './publish/host-drains.ts';
import { recoverRegistrations } from './sources/registry-source.ts';

/** How long a stopping agent waits for the cluster to remove its registrations. */
const revokeTimeoutMs = 3000;
/** How long it waits for the cluster to renew the leases that the next agent takes over. */
const handOverTimeoutMs = 2000;
/** How long it waits for the disk. */
const saveTimeoutMs = 1000;

export interface OpenAgentOptions extends Omit<AgentOptions, 'store' | 'recall' | 'recallService' | 'onMemory'> {
  readonly service: Service;
  readonly data: DataDirectory;
  readonly leaseTtlMs: number;
  /** See `RegistrarOptions`. */
  readonly onLease?: ((leaseId: bigint | undefined) => void) | undefined;
  readonly pace?: RegistrarOptions['pace'];
  /** Its instances are never held. */
  readonly dropExpired: boolean;
  /** Whether `setFiles` will be called. */
  readonly hasFiles: boolean;
  /** The ports of this host that receive datagrams. */
  readonly udpPorts: () => ReadonlySet<number>;
  /** See `NameClaimOptions`. */
  readonly mayBeCopy?: boolean | undefined;
  /** Undefined without a data directory. */
  readonly past?: MachineMemory | undefined;
  readonly isShuttingDown?: RegistrarOptions['isShuttingDown'];
  /** For the record of its lease. */
  readonly machine?: Omit<HolderHost, 'address'>;
  /** Whether the `process` of such a record runs on this machine. */
  readonly isRunning?: (process: string) => boolean;
}

export interface OpenedAgent {
  readonly agent: Agent;
  readonly hostAddress: AgentOptions['hostAddress'];
  /** The contents of the definition directory, by file name. */
  setFiles(files: ReadonlyMap<string, FileContent>): void;
  /**
   * Gets a lease; until then, nothing is written to the cluster. Publishes once `sourcesRead` has
   * resolved, because services that are missing then are deregistered.
   */
  begin(sourcesRead: Promise<unknown>, accepted?: RegistrarOptions['accepted']): Registrar;
  /** `handsOver`: the registrations stay for the next agent. Never rejects. */
  stop(options: { readonly handsOver: boolean }): Promise<void>;
}

export function openAgent(options: OpenAgentOptions): OpenedAgent {
  const { clock, data, dropExpired, leaseTtlMs, log, node, past } = options;
  const { files, fileVersions, journal, states, store } = data;
  const claim = new NameClaim(options);
  const agent = new Agent({
    ...options,
    claim,
    store,
    recall: (serviceId, check) => states.recall(serviceId, check),
    recallService: (serviceId) => states.recallService(serviceId),
    onMemory: () => states.changed(),
    isOfOriginal: past && ((address) => past.isOfOriginal(address)),
  });
  if (past !== undefined) past.onChange = () => agent.table.originalChanged();
  const isCopy = options.mayBeCopy === true || past?.isCopy === true;
  const drains = new HostDrains({ ...options, isCopy, table: agent.table });
  agent.onContainerRemoved = (services) => drains.removed(services);
  const memory = new AgentMemory(options);
  if (options.hasFiles) agent.files.recall(fileVersions.last);
  if (files !== undefined) {
    files.onProblems = () => agent.problems.set('disk', files.problems);
    files.onProblems();
  }
  let registrar: Registrar | undefined;
  let isStopped = false;
  const publish = async (to: Registrar): Promise<void> => {
    agent.guarded?.begin();
    states.begin(() => agent.table.memories());
    const inherited = drains.inherit(agent.files.last);
    const last = { node, leaseIds: journal.last?.leaseIds };
    const recovery = await recoverRegistrations({
      ...options,
      table: agent.table,
      files: agent.files,
      store,
      memory,
      last,
      leaseId: () => to.leaseId,
      isStopped: () => isStopped,
    });
    if (!(await inherited)) return;
    agent.publisher.begin(to);
    to.complete({ replacesPredecessor: await recovery.replacesPredecessor });
  };
  return {
    agent,
    hostAddress: options.hostAddress,
    setFiles(contents) {
      fileVersions.save(agent.files.set(contents));
      void memory.changed();
    },
    begin(sourcesRead, accepted) {
      const place = (): HolderHost => ({
        ...options.machine,
        mayBeCopy: options.mayBeCopy,
        address: options.hostAddress.current,
      });
      const holder = { node, name: agentHolder, dropExpired, place };
      const onDenied = (keys: readonly string[]): void => agent.problems.set('rights', deniedProblems(keys));
      const started = new Registrar({
        ...options,
        accepted,
        leaseTtlSeconds: Math.ceil(leaseTtlMs / 1000),
        journal,
        holder,
        claim,
        isCopy,
        onDenied,
        tagOwner: agent.table,
      });
      registrar = started;
      void sourcesRead.then(() => publish(started));
      return started;
    },
    async stop({ handsOver }) {
      agent.stopChecks();
      drains.close();
      await atMost(
        clock,
        saveTimeoutMs,
        Promise.all([states.close({ hasLeft: !handsOver }), store.close()]).then(() => {}),
      );
      // What the disk has refused until the end.
      await memory.changed();
      memory.close();
      if (handsOver) {
        log.info('leaving the registrations to the next agent; without one, they expire with their lease');
        await registrar?.handOver(handOverTimeoutMs);
      } else {
        await registrar?.stop(revokeTimeoutMs).catch((error: unknown) => {
          log.warn('could not deregister; the registrations expire with their lease', { error: messageOf(error) });
        });
      }
      isStopped = true;
    },
  };
}
