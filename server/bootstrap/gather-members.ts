// The steps that both discovery protocols share: read the cluster size, register unless the cluster
// is already full, and wait until as many members as needed have registered.

import type { Logger } from '../../common/log.ts';
import { type Backoff, createBackoff } from '../../common/runtime/backoff.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { StartError } from '../../common/runtime/role.ts';
import { type BootstrapEnvironment, pause, refuseWhenGivenUp } from './environment.ts';
import {
  type DiscoveryOutcome,
  discoveryError,
  type Registration,
  registeredMembers,
  type Standing,
  standing,
} from './registered-members.ts';
import { formatUrlsMap, type UrlsMap } from './urls-map.ts';

/**
 * The part that differs between the protocols. A StartError ends the search; any other rejection of
 * the first three methods is retried.
 */
export interface DiscoveryProtocol {
  /** The service's URL or endpoints, for the log. */
  readonly service: string;
  size(): Promise<number>;
  /** `position` is the revision (v3) or index (v2) of the list. */
  read(): Promise<{ readonly registrations: readonly Registration[]; readonly position: number }>;
  /** Registers this member, unless it is already registered. `present` is then the stored value. */
  register(id: string, value: string): Promise<{ readonly place: Place; readonly present?: string | undefined }>;
  /** Resolves when there may have been a change after `position`. */
  change(position: number): Promise<void>;
}

/** Where a registration is, as a field for the log. */
type Place = { readonly url: string } | { readonly key: string };

/** A node's entry at the discovery service: its id in hexadecimal, its name and URLs. */
export interface OwnRegistration {
  readonly id: string;
  readonly self: UrlsMap;
}

/**
 * Without `own`, this node does not want to be a member, but only to know them once they are complete.
 * Rejects with a StartError.
 */
export async function gatherMembers(
  protocol: DiscoveryProtocol,
  own: OwnRegistration | undefined,
  environment: BootstrapEnvironment,
): Promise<DiscoveryOutcome> {
  const { log } = environment;
  const retry = new DiscoveryRetry(environment, protocol.service);
  const size = await retry.until('reading the size', () => protocol.size());
  const read = async (): Promise<Standing & { readonly position: number }> => {
    const { position, registrations } = await retry.until('reading the members', () => protocol.read());
    return { ...standing(registrations, size, own?.id ?? ''), position };
  };
  // Check for a full cluster before registering, so that a late member is not registered.
  let reading = await read();
  if (own !== undefined && !reading.isFull) {
    await retry.until('registering this member', () => register(protocol, own, log));
    reading = await read();
  }
  while (!reading.isComplete) {
    log.info('waiting for more members at the discovery service', { found: reading.first.length, size });
    await protocol.change(reading.position);
    reading = await read();
  }
  const members = registeredMembers(reading.first);
  if (reading.isFull) return { kind: 'full', members };
  log.info('found all members at the discovery service', { members: formatUrlsMap(members) });
  return { kind: 'joined', members };
}

async function register(protocol: DiscoveryProtocol, { id, self }: OwnRegistration, log: Logger): Promise<void> {
  const value = formatUrlsMap(self);
  const { place, present } = await protocol.register(id, value);
  if (present === undefined) log.info('registered this member at the discovery service', { ...place, value });
  else if (present === value) log.info('this member is registered at the discovery service', place);
  else throw discoveryError('duplicateId', `${Object.values(place)[0]} is "${present}", this member is "${value}"`);
}

const retryMinMs = 1_000;
const retryMaxMs = 30_000;
/** The start fails after this long without a response; etcd would retry forever. */
const unreachableMsMax = 600_000;

/** Retries requests to a discovery service that does not respond, with back-off and a time limit. */
class DiscoveryRetry {
  readonly #environment: BootstrapEnvironment;
  readonly #service: string;
  readonly #backoff: Backoff;
  #lastAnswerMs: number;

  /** `service` is its URL or its endpoints, for the log. */
  constructor(environment: BootstrapEnvironment, service: string) {
    this.#environment = environment;
    this.#service = service;
    this.#backoff = createBackoff({ minMs: retryMinMs, maxMs: retryMaxMs, random: environment.random });
    this.#lastAnswerMs = environment.clock.monotonicMs();
  }

  /** Runs `request` until it succeeds. A StartError is a response, too, and is passed on. */
  async until<T>(step: string, request: () => Promise<T>): Promise<T> {
    const { clock, log } = this.#environment;
    for (;;) {
      refuseWhenGivenUp(this.#environment);
      try {
        const answer = await request();
        this.#lastAnswerMs = clock.monotonicMs();
        this.#backoff.reset();
        return answer;
      } catch (error) {
        if (error instanceof StartError) throw error;
        const waitMs = this.#backoff.nextMs();
        if (clock.monotonicMs() + waitMs - this.#lastAnswerMs > unreachableMsMax) {
          throw discoveryError('tooManyRetries', `${step} at ${this.#service}: ${messageOf(error)}`);
        }
        log.warn('the discovery service does not respond, retrying', {
          service: this.#service,
          step,
          waitMs: Math.round(waitMs),
          error: messageOf(error),
        });
        await pause(this.#environment, waitMs);
      }
    }
  }
}
