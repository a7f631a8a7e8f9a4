// Publishes the instance of `rollcall run` directly in the cluster, under a lease of its own. A
// second start has the same key as the first, so it waits until its own process serves.

import { shutdownProbe } from '../../common/linux/systemd.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { DesiredRecords } from '../../registry/publish/desired-record.ts';
import { readKeys } from '../../registry/publish/record-calls.ts';
import { Registrar } from '../../registry/publish/registrar.ts';
import { parseInstance } from '../../registry/records/layouts/key-layout.ts';
import { notYetRegistered, type Standing } from '../publish/standing.ts';
import { type Ending, endingNote } from '../sources/run-messages.ts';
import { drainingRecords } from '../state/desired-records.ts';
import { deferredPauseMs, type Publication, type PublicationParts } from './publication.ts';

const userAdvice = 'give "rollcall run" a --user, or register through the agent of this host with --agent';

export interface LeasePublicationOptions extends PublicationParts, RoleEnvironment {
  readonly client: Service;
  readonly node: string;
  readonly leaseTtlMs: number;
  readonly dropExpired: boolean;
  readonly hasUser: boolean;
}

export class LeasePublication implements Publication {
  readonly #options: LeasePublicationOptions;
  readonly #registrar: Registrar;
  readonly #claim: Task;
  /** Until it is `claimed`, the registrar has no record. */
  #stage: 'unknown' | 'deferred' | 'claimed' = 'unknown';
  #awaitsIdle = false;

  constructor(options: LeasePublicationOptions) {
    const { client, clock, dropExpired, leaseTtlMs, log, node, onChange, random } = options;
    this.#options = options;
    this.#registrar = new Registrar({
      service: client,
      clock,
      random,
      log,
      leaseTtlSeconds: Math.ceil(leaseTtlMs / 1000),
      holder: { node, name: 'run', dropExpired },
      onRefused: onChange,
      isShuttingDown: shutdownProbe(),
    });
    this.#claim = new Task({ clock, log, random }, { name: 'claim the instance', run: () => this.#tryClaim() });
  }

  get standing(): Standing {
    if (this.#stage === 'deferred') return { kind: 'registered', isOfOther: true };
    const key = this.#options.table.list()[0]?.key;
    if (key !== undefined && this.#registrar.stateOf(key) === 'registered') return { kind: 'registered' };
    const refusal = this.#registrar.refusalOf(key);
    if (refusal === undefined) return notYetRegistered;
    const advice = this.#options.hasUser || this.#registrar.leaseId !== undefined ? '' : `; ${userAdvice}`;
    return { kind: 'refused', problem: `the cluster refuses it: ${refusal}${advice}` };
  }

  get mayBeKnown(): boolean {
    return this.#stage === 'claimed' && this.#registrar.leaseId !== undefined;
  }

  update(): void {
    if (this.#stage !== 'claimed') {
      this.#claim.want();
      return;
    }
    this.#desire(this.#options.table.records());
    if (this.#awaitsIdle) return;
    this.#awaitsIdle = true;
    void this.#registrar.idle().then(() => {
      this.#awaitsIdle = false;
      this.#options.onChange();
    });
  }

  drain(): Promise<void> {
    const { clock, table } = this.#options;
    this.#desire(drainingRecords(table.records(), clock.wallMs()));
    return this.#registrar.idle();
  }

  close(patienceMs: number, ending: Ending): Promise<void> {
    const { node, table } = this.#options;
    void this.#claim.stop();
    for (const key of ending.hasFailed ? table.records().keys() : [])
      this.#registrar.explainDeletion(key, endingNote(node, ending));
    return this.#registrar.stop(patienceMs).catch((error: unknown) =>
      this.#options.log.warn('could not deregister; the registration expires with its lease', {
        error: messageOf(error),
      }),
    );
  }

  /** The registrar watches shared records, so it puts the key again as soon as another process has removed it. */
  #desire(records: DesiredRecords): void {
    this.#registrar.setDesired(new Map([...records].map(([key, record]) => [key, { ...record, isShared: true }])));
  }

  async #tryClaim(): Promise<number | undefined> {
    const { mayReplace, onChange, table } = this.#options;
    const key = table.list()[0]?.key;
    if (key === undefined || this.#stage === 'claimed') return undefined;
    const defers = (await this.#isServed(key)) && !mayReplace();
    if (this.#claim.isStopped) return undefined;
    this.#stage = defers ? 'deferred' : 'claimed';
    if (!defers) this.update();
    onChange();
    return defers ? deferredPauseMs : undefined;
  }

  /** Whether another lease has the key, in the answers. The registrar reports a cluster that fails or refuses. */
  async #isServed(key: string): Promise<boolean> {
    const stored = await readKeys(this.#options.client, [key]).catch(() => undefined);
    if (stored === undefined) return this.#stage === 'deferred';
    const found = stored.get(key);
    const parsed = found === undefined || found.leaseId === 0n ? undefined : parseInstance(key, found.value);
    return parsed !== undefined && 'instance' in parsed && ['passing', 'warning'].includes(parsed.instance.status);
  }
}
