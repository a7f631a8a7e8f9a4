// What the routes of the local HTTP API may ask of the agent.

import type { Sight } from '../../common/metrics/hidden-services.ts';
import type { BodyReader } from '../../common/port/gateway/request-body.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import type { ChangeNote } from '../../registry/model/change-note.ts';
import type { CheckStatus } from '../../registry/model/instance.ts';
import type { Standing } from '../publish/standing.ts';
import type { LocalService } from '../state/local-service.ts';
import type { LocalCheck } from '../state/running-checks.ts';
import type { Permit } from './caller.ts';
import type { NodeHealth, SelfDescription } from './consul-shapes.ts';
import type { LongPolls } from './long-polls.ts';

/** Changes by clients. Bodies are parsed JSON, not otherwise validated. */
export interface Registrations {
  /** With `replacesChecks`, earlier checks that the body does not name are removed. */
  register(body: unknown, options: { readonly replacesChecks: boolean; readonly permit?: Permit }): Promise<void>;
  /** `note`: who wants it and why, for the journal of the registry. */
  deregister(id: string, note: ChangeNote): Promise<void>;
  registerCheck(body: unknown, permit?: Permit): Promise<void>;
  deregisterCheck(id: string): Promise<void>;
  /** A process reports to a TTL check. */
  report(id: string, status: CheckStatus, note: string): Promise<void>;
  /**
   * Begins the maintenance of a service, or of the node if the id is empty. Without a reason, ends
   * it.
   */
  setMaintenance(id: string, reason: string | undefined): Promise<void>;
}

/**
 * The part of the agent that the routes use. Methods reject with a Refusal if the request is wrong.
 */
export interface AgentControl {
  self(): SelfDescription;
  services(): readonly LocalService[];
  service(id: string): LocalService | undefined;
  /** The checks of services and of the node with this id, which services may share. */
  checks(id: string): readonly LocalCheck[];
  readonly nodeHealth: NodeHealth;
  readonly registrations: Registrations;
  readonly runs: {
    report(wrapper: string, body: unknown, permit?: Permit): Promise<Standing>;
    end(wrapper: string, permit?: Permit): Promise<void>;
  };
  /** The polls whose key is the id of a service end when it changes. */
  readonly polls: LongPolls;
  reload(): Promise<void>;
  /** Undefined if everything is registered with the cluster; otherwise one line with the reason. */
  notReady(): string | undefined;
  metricsText(sight?: Sight): MaybePromise<Buffer>;
}

export interface ControlOptions {
  readonly control: AgentControl;
  readonly bodies: BodyReader;
}
