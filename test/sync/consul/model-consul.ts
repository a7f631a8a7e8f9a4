// Consul's catalog in simulated time, for the faults and the orders of events that a real one cannot be made
// to show. Names and ids ignore case, and an id is unique on its node. bridged-site.ts uses a real Consul.

import {
  type ConsulAnswer,
  type ConsulApi,
  ConsulError,
  type ConsulRequest,
} from '../../../common/consul/consul-api.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { ConsulCheck, ConsulEntry, ConsulNode } from '../../../sync/consul/consul-rows.ts';

export interface Registration {
  readonly Node: string;
  readonly Address: string;
  readonly NodeMeta?: Readonly<Record<string, string>>;
  readonly Service: ConsulEntry['Service'];
  readonly Check?: { readonly CheckID: string; readonly Status: string };
  /** Instead of `Check`. */
  readonly Checks?: readonly { readonly CheckID: string; readonly Status: string }[];
}

interface State {
  readonly nodes: Map<string, ConsulNode>;
  readonly services: Map<string, { node: string; service: ConsulEntry['Service']; checks: readonly ConsulCheck[] }>;
  /** Those of the lists. */
  readonly indexes: Record<string, number>;
}

/** Go changes the case of each letter by itself. */
const placeOf = (node: string, id: string): string =>
  Array.from(`${node}/${id}`, (letter) => [...letter.toLowerCase()][0]).join('');

export class ModelConsul {
  isDown = false;
  /** The writes of clients so far. */
  writes = 0;
  /** Called before a client changes or removes something that has this meta. */
  onOverwrite: (meta: ConsulEntry['Service']['Meta']) => void = () => {};
  readonly #clock: Pick<Clock, 'after'>;
  readonly #waiting = new Set<(isAbandoned: boolean) => void>();
  #state: State = { nodes: new Map(), services: new Map(), indexes: {} };
  #index = 1;

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock;
    this.register({ Node: 'server', Address: '10.9.0.1', Service: { ID: 'consul', Service: 'consul', Port: 8300 } });
  }

  entries(name?: string): ConsulEntry[] {
    const { nodes, services } = this.#state;
    return [...services.values()]
      .filter(({ service }) => name === undefined || service.Service.toLowerCase() === name.toLowerCase())
      .map(({ checks, node, service }) => ({ Node: nodes.get(node)!, Service: service, Checks: checks }));
  }

  register({ Address, Check, Checks = Check ? [Check] : [], Node, NodeMeta, Service }: Registration): void {
    const { nodes, services } = this.#state;
    const [node, place] = [Node.toLowerCase(), placeOf(Node, Service.ID)];
    const record = { Node, Address, Meta: NodeMeta ?? null, Datacenter: 'dc1' };
    const isNewNode = JSON.stringify(nodes.get(node)) !== JSON.stringify(record);
    const checks = Checks.map(({ CheckID, Status }) => {
      const own = { ServiceID: Service.ID, ServiceName: Service.Service };
      return { Node, CheckID, Status, ModifyIndex: this.#index + 1, ...own };
    });
    const hasChecks = checks.length + (services.get(place)?.checks.length ?? 0) > 0;
    const isNewService = JSON.stringify(services.get(place)?.service) !== JSON.stringify(Service);
    nodes.set(node, record);
    services.set(place, { node, service: Service, checks });
    this.#changed({ 'catalog/nodes': isNewNode, 'catalog/services': isNewService, 'health/state/any': hasChecks });
  }

  deregister(node: string, id?: string): void {
    const { nodes, services } = this.#state;
    for (const [place, each] of services) {
      if (id === undefined ? each.node === node.toLowerCase() : place === placeOf(node, id)) services.delete(place);
    }
    if (id === undefined) nodes.delete(node.toLowerCase());
    this.#changed({ 'catalog/nodes': id === undefined, 'catalog/services': true, 'health/state/any': true });
  }

  /** Returns the function that restores it. Queries that wait then end with the old answer, as in Consul. */
  snapshot(): () => void {
    const saved = structuredClone(this.#state);
    return () => {
      for (const wake of [...this.#waiting]) wake(true);
      this.#state = structuredClone(saved);
    };
  }

  /** Answers arrive through the clock of the client, which may be paused or dead. */
  client(clock: Pick<Clock, 'after'>, delayMs: () => number = () => 2): ConsulApi {
    return {
      request: (request) =>
        new Promise((resolve, reject) => {
          const reply = (): void => {
            try {
              const answer = this.#answer(request);
              clock.after(delayMs(), () => resolve(answer));
            } catch (error) {
              clock.after(delayMs(), () => reject(error));
            }
          };
          if (request.signal?.aborted) reject(new Error('aborted'));
          else this.#clock.after(delayMs(), () => this.#wait(request, reply));
        }),
    };
  }

  #changed(lists: Readonly<Record<string, boolean>>): void {
    this.#index++;
    for (const [path, hasChanged] of Object.entries(lists)) if (hasChanged) this.#state.indexes[path] = this.#index;
    for (const wake of [...this.#waiting]) wake(false);
  }

  #wait({ after, path }: ConsulRequest, reply: () => void): void {
    if (after === undefined || this.isDown) {
      reply();
      return;
    }
    const wake = (isOver: boolean): void => {
      if (!isOver && (this.#state.indexes[path] ?? 1) <= after.index) return;
      this.#waiting.delete(wake);
      timer.cancel();
      reply();
    };
    const timer = this.#clock.after(after.waitMs, () => wake(true));
    this.#waiting.add(wake);
    wake(false);
  }

  #answer({ body, path }: ConsulRequest): ConsulAnswer {
    if (this.isDown) throw new ConsulError(500, 'No cluster leader');
    const value = body === undefined ? this.#read(path) : this.#write(path, body);
    return { value, chars: 100, index: this.#state.indexes[path] ?? 1, isFiltered: false };
  }

  #write(path: string, body: unknown): boolean {
    const {
      Node,
      Service,
      ServiceID = Service?.ID,
    } = body as Partial<Registration> & { Node: string; ServiceID?: string };
    this.writes++;
    if (ServiceID !== undefined) this.onOverwrite(this.#state.services.get(placeOf(Node, ServiceID))?.service.Meta);
    if (ServiceID === undefined || Service !== undefined)
      this.onOverwrite(this.#state.nodes.get(Node.toLowerCase())?.Meta);
    if (path === 'catalog/register') this.register(structuredClone(body) as Registration);
    else this.deregister(Node, ServiceID);
    return true;
  }

  #read(path: string): unknown {
    const name = decodeURIComponent(path.split('/')[2] ?? '');
    if (path === 'status/leader') return '10.9.0.1:8300';
    if (path === 'query') return [];
    if (path === 'catalog/nodes') return [...this.#state.nodes.values()];
    if (path === 'catalog/services')
      return Object.fromEntries(this.entries().map(({ Service }) => [Service.Service, []]));
    if (path === 'health/state/any') return this.entries().flatMap(({ Checks }) => Checks);
    if (path.startsWith('health/service/')) return this.entries(name);
    if (!path.startsWith('catalog/node/')) throw new ConsulError(401, 'ACL support disabled');
    if (!this.#state.nodes.has(name.toLowerCase())) return null;
    const there = this.entries().filter(({ Node }) => Node.Node.toLowerCase() === name.toLowerCase());
    return { Services: Object.fromEntries(there.map(({ Service }) => [Service.ID, Service])) };
  }
}
