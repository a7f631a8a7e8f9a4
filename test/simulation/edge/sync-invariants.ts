// The promises about the processes that Kubernetes and Consul know, and about what Consul has of ours.
// As in invariants.ts, a fact becomes due when the parts that it needs have been calm for a while.

import { nodeDrainRecords, processOf } from '../../../registry/records/drains/drained-instances.ts';
import { isServing } from '../../../registry/records/instances/instance.ts';
import type { RegistryChange } from '../../../registry/records/journal/registry-change.ts';
import { parseInstance } from '../../../registry/records/layouts/key-layout.ts';
import { identityRecords, isExported, isExportOf } from '../../../registry/records/sync/consul-bridge.ts';
import { syncStatusRecords } from '../../../registry/records/sync/sync-records.ts';
import { healthOf } from '../../../sync/consul/consul-rows.ts';
import { demand } from '../journal.ts';
import { textOf } from './answer.ts';
import { consulDrainExcuses, sourcedGapExcuses, staleExcuses } from './excuses.ts';
import type { Site } from './machine.ts';
import type { SimReader } from './reader.ts';
import { rules, settleMs, spreadMs } from './rules.ts';
import { type SourcedProcess, type Sources, sourcedServices } from './sources.ts';
import { bridgeNode } from './sync-machines.ts';

export class SyncInvariants {
  readonly sources: Sources;
  readonly #site: Site;

  constructor(site: Site, sources: Sources) {
    this.#site = site;
    this.sources = sources;
  }

  /** A drain ends when the last record of its process is deregistered, unless its source still has it. */
  see(changes: readonly RegistryChange[]): void {
    for (const { before, cause } of changes) {
      const parsed = cause === 'deregistered' ? parseInstance(before!.key, before!.value) : undefined;
      if (parsed === undefined || !('instance' in parsed)) continue;
      const { address, origin } = parsed.instance;
      const process = this.sources.processes.find((it) => it.address === address);
      const isReal = origin === undefined || process?.hasLeftSource === true;
      if (process !== undefined && isReal && this.sources.stored(process).length === 0) this.undone(process);
    }
    this.update();
  }

  confirmed(process: SourcedProcess, revision: number): void {
    if (revision > process.endedRevision) process.drained.makeDue(this.#site.timeline.nowMs);
  }

  undone(process: SourcedProcess): void {
    process.endedRevision = this.#site.core.store.revision;
    process.drained.set(false, 0);
  }

  /** A drain has succeeded. */
  checkOutOfConsul({ address, port }: { readonly address: string; readonly port: number }): void {
    const { consul, processes, trouble } = this.sources;
    const changedMs = processes.find((it) => it.address === address)?.changedMs ?? 0;
    const isUnseen = trouble.calmMs <= settleMs || this.#site.timeline.nowMs - changedMs <= spreadMs;
    const isIt = ({ Node, Service }: ReturnType<typeof consul.entries>[number]): boolean =>
      (Service.Address ?? Node.Address) === address && Service.Port === port;
    const serving = consul.entries().find((entry) => isIt(entry) && healthOf(entry) !== 'critical');
    if (this.#site.journal.excuses.note(consulDrainExcuses, serving !== undefined && isUnseen && 'unseen')) return;
    demand(serving === undefined, () => `${rules.drainedEverywhere}: Consul returns ${JSON.stringify(serving)}`);
  }

  restored(): void {
    for (const process of this.sources.processes) {
      this.undone(process);
      for (const fact of [process.live, process.out]) fact.excuse('restored');
      // The backup may have records that the source has lost since, and marks that were taken back.
      process.hasLeftSource = true;
    }
  }

  update(): void {
    const { core, timeline } = this.#site;
    for (const process of this.sources.processes) {
      const { inRollcall, inSource, isInMaintenance, isReady, live, name, out, wasOrdered } = process;
      const isMarked =
        wasOrdered &&
        (core.store.keys.has(nodeDrainRecords.prefix + name.split('/')[0]) || this.sources.marksOf(process).length > 0);
      if (inRollcall && this.sources.mover.trouble.calmMs <= settleMs) live.excuse('moverTroubled');
      const isWanted = (inSource || inRollcall) && isReady && !isInMaintenance;
      const hasMoved =
        process.changedMs === timeline.nowMs &&
        !process.isPod &&
        (inRollcall || this.sources.stored(process).some((it) => !it.origin));
      live.set(isWanted && !isMarked && !hasMoved, timeline.nowMs);
      out.set(!isWanted, timeline.nowMs);
    }
  }

  /** `isSettled`: the core and the keeper are. */
  look(isSettled: boolean): void {
    const { consul, machines, processes, trouble } = this.sources;
    const { nowMs } = this.#site.timeline;
    if (consul.isDown) trouble.note();
    this.update();
    if (!isSettled || [trouble, ...machines.map((it) => it.trouble)].some(({ calmMs }) => calmMs <= settleMs)) return;
    for (const process of processes.filter(({ changedMs }) => nowMs - changedMs > spreadMs)) {
      process.hasLeftSource &&= !process.inSource;
      for (const fact of [process.live, process.out]) if (nowMs - fact.sinceMs > spreadMs) fact.makeDue(nowMs);
    }
  }

  checkReader(reader: SimReader, isAtRest: boolean): void {
    const { excuses } = this.#site.journal;
    for (const service of sourcedServices) {
      const clients = reader.clientsOf(service);
      const answer = clients.ask();
      if (isAtRest) clients.check(answer);
      if (!('returned' in answer)) continue;
      const addresses = answer.listed.flatMap(({ address, slot }) => (answer.returned.includes(slot) ? address : []));
      for (const process of this.sources.processes) {
        const broken = (rule: string) => () =>
          `${rule}: ${process} in ${reader.name}, for ${service}: ${textOf(answer)}`;
        const isMarkAhead =
          reader.catalog.revision > this.#site.core.store.revision &&
          process.drainsUnderWay > 0 &&
          answer.listed.some(({ address, status }) => address === process.address && status === 'draining');
        const isReturned = addresses.includes(process.address);
        if (service === process.service) {
          const excuse =
            process.live.dueMs <= reader.syncedMs
              ? isMarkAhead && 'markAhead'
              : process.live.excuseFor(reader.syncedMs);
          const isExcused = excuses.note(sourcedGapExcuses, !isReturned && excuse);
          demand(isReturned || isExcused || process.live.dueMs > reader.syncedMs, broken(rules.live));
          excuses.note(staleExcuses, isReturned && process.out.excuseFor(reader.syncedMs));
        }
        if (isReturned) {
          demand(process.drained.dueMs > reader.syncedMs, broken(rules.drainFollows));
          demand(process.out.dueMs > reader.syncedMs, broken(process.isInMaintenance ? rules.twin : rules.converges));
        }
      }
    }
  }

  /** After healing, Consul has each of our instances once, unless it has an original, and the bridge sees no problem. */
  checkAgreement(): void {
    const { keys } = this.#site.core.store;
    const entries = this.sources.consul.entries();
    const { ids = [] } = identityRecords.parse(keys.get(identityRecords.key(bridgeNode))?.value) ?? {};
    const originals = entries.flatMap(({ Node, Service }) =>
      isExported(Service.Meta) ? [] : `${Service.Service} ${Node.Node}/${Service.ID}`.toLowerCase(),
    );
    const has = entries
      .filter(({ Service }) => isExportOf(Service.Meta, bridgeNode, ids))
      .map(
        (entry) =>
          `${entry.Service.Service} ${entry.Service.Address}:${entry.Service.Port} ${healthOf(entry) === 'passing'}`,
      );
    const wanted = this.sources
      .stored()
      .filter((it) => it.sourceNode === undefined && !originals.includes(`${it.service} ${processOf(it)}`))
      .map((it) => `${it.service} ${it.address}:${it.port} ${isServing(it)}`);
    demand(String(has.sort()) === String(wanted.sort()), () => `${rules.converges}: Consul has ${has}, not ${wanted}`);
    const problems = syncStatusRecords.parse(keys.get(syncStatusRecords.key(bridgeNode))?.value)?.problems ?? [
      'no status',
    ];
    const unexpected = problems.filter((text) => !text.includes('from another bridge'));
    demand(unexpected.length === 0, () => `${rules.converges}: the bridge reports ${unexpected}`);
  }
}
