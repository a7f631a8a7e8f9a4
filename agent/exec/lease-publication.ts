// Publishes the instance of `rollcall run` directly in the cluster, under a lease of its own.

import { shutdownProbe } from '../../common/host/shutdown-probe.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { Registrar } from '../../registry/publish/registrar.ts';
import { notYetRegistered, type Standing } from '../publish/standing.ts';
import { drainingRecords } from '../state/desired-records.ts';
import type { Publication, PublicationParts } from './publication.ts';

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
  }

  get standing(): Standing {
    const key = this.#options.table.list()[0]?.key;
    if (key !== undefined && this.#registrar.stateOf(key) === 'registered') return { kind: 'registered' };
    const refusal = this.#registrar.refusalOf(key);
    if (refusal === undefined) return notYetRegistered;
    const advice = this.#options.hasUser || this.#registrar.leaseId !== undefined ? '' : `; ${userAdvice}`;
    return { kind: 'refused', problem: `the cluster refuses it: ${refusal}${advice}` };
  }

  get mayBeKnown(): boolean {
    return this.#registrar.leaseId !== undefined;
  }

  update(): void {
    this.#registrar.setDesired(this.#options.table.records());
    if (this.#awaitsIdle) return;
    this.#awaitsIdle = true;
    void this.#registrar.idle().then(() => {
      this.#awaitsIdle = false;
      this.#options.onChange();
    });
  }

  drain(): Promise<void> {
    const { clock, table } = this.#options;
    this.#registrar.setDesired(drainingRecords(table.records(), clock.wallMs()));
    return this.#registrar.idle();
  }

  close(patienceMs: number): Promise<void> {
    return this.#registrar.stop(patienceMs).catch((error: unknown) =>
      this.#options.log.warn('could not deregister; the registration expires with its lease', {
        error: messageOf(error),
      }),
    );
  }
}
