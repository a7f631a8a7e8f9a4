// What the agent needs from a container engine, and what its events mean. engine-socket.ts is the
// real one.

import { isMapping } from '../../common/runtime/parsed-values.ts';

export interface EventStream {
  close(): void;
}

/** Every call rejects if the engine does not answer properly. */
export interface Engine {
  /** The running containers. */
  containers(): Promise<unknown>;
  /** Everything about one container; undefined if it does not exist. */
  container(id: string): Promise<unknown>;
  /** Everything about a network as it is now; undefined if it does not exist. */
  network(id: string): Promise<unknown>;
  /** Everything about a network, if the engine is Docker 28 or later, which filters direct access to it. */
  filteredNetwork(id: string): Promise<unknown>;
  /** Whether it says that an ordinary user runs it. A proxy of its socket may refuse the question. */
  isRootless(): Promise<boolean>;
  /**
   * Resolves when the engine has accepted the subscription. `onEvent` gets undefined for an event
   * that cannot be read. `onEnd` is called once.
   */
  events(onEvent: (event: unknown) => void, onEnd: () => void): Promise<EventStream>;
  /**
   * Whether this process belongs to the container. Always false if the agent cannot see the
   * processes of the engine's host.
   */
  runsContainer(pid: number, id: string): Promise<boolean>;
}

/** Engines use 64 hexadecimal digits. The limit keeps a broken engine from filling the memory. */
const idPattern = /^[\w-]{1,128}$/;

/** Ids of the containers in the response of `containers`; undefined if it is no such response. */
export function listedIds(response: unknown): readonly string[] | undefined {
  if (!Array.isArray(response)) return undefined;
  const ids = response.map((each: unknown) => (isMapping(each) ? each.Id : undefined));
  return ids.every((id) => typeof id === 'string' && idPattern.test(id)) ? (ids as string[]) : undefined;
}

export interface ContainerEvent {
  readonly id: string;
  /** The container has ended. */
  readonly isEnd: boolean;
  /** It no longer exists. */
  readonly isRemoved?: true;
}

/** Others, such as `exec_start`, say nothing about the service. Podman has `died` and `remove`. */
const relevant = /^(?:start|restart|die|died|stop|kill|pause|unpause|rename|update|destroy|remove|health_status)\b/;
const ends = /^(?:die|died|destroy|remove)$/;
const removals = /^(?:destroy|remove)$/;

/**
 * `{"Type": "container", "Action": "health_status: healthy", "Actor": {"ID": "4f…"}}`. A container
 * that joins or leaves a network gets other ports and addresses. Docker's event is then about the
 * network, and `Attributes` name the container; Podman's is about the container.
 */
export function containerEvent(event: unknown): ContainerEvent | undefined {
  if (!isMapping(event)) return undefined;
  const action = event.Action ?? event.status;
  const actor = isMapping(event.Actor) ? event.Actor : {};
  const isNetwork = event.Type === 'network';
  const member = isNetwork && isMapping(actor.Attributes) ? actor.Attributes.container : undefined;
  const id = member ?? actor.ID ?? event.id;
  if (typeof action !== 'string' || typeof id !== 'string' || !idPattern.test(id)) return undefined;
  if (isNetwork) return /^(?:dis)?connect$/.test(action) ? { id, isEnd: false } : undefined;
  return relevant.test(action)
    ? { id, isEnd: ends.test(action), ...(removals.test(action) && { isRemoved: true }) }
    : undefined;
}
