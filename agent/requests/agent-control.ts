// What the routes of the local HTTP API may ask of the agent.

import type { Sight } from '../../common/metrics/hidden-services.ts';
import type { BodyReader } from '../../common/port/gateway/request-body.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import type { ApiSource } from '../sources/api-source.ts';
import type { LocalState } from '../sources/local-needs.ts';
import type { RunSource } from '../sources/run-source.ts';
import type { LocalService } from '../state/local-service.ts';
import type { LocalCheck } from '../state/running-checks.ts';
import type { NodeHealth, SelfDescription } from './consul-shapes.ts';
import type { LongPolls } from './long-polls.ts';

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
  readonly registrations: Pick<ApiSource, keyof ApiSource>;
  readonly runs: Pick<RunSource, 'announce' | 'end' | 'idOf' | 'report'>;
  /** The polls whose key is the id of a service end when it changes. */
  readonly polls: LongPolls;
  reload(): Promise<readonly string[]>;
  /** Undefined if everything is registered with the cluster; otherwise one line with the reason. */
  notReady(): string | undefined;
  metricsText(sight?: Sight): MaybePromise<Buffer>;
}

export interface ControlOptions {
  readonly control: AgentControl;
  readonly bodies: BodyReader;
}

export function localState(control: AgentControl): LocalState {
  return { node: control.self().node, service: (id) => control.service(id), checks: (id) => control.checks(id) };
}
