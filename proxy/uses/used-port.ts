// The port on loopback through which the command of `rollcall run --uses` reaches one service. It is a TCP route,
// whose clients are served request by request if the service speaks HTTP, as at a virtual address.

import type { Socket } from 'node:net';
import { loadOptions } from '../../common/config/load-options.ts';
import { socketUser } from '../../common/linux/socket-user.ts';
import { MetricsRegistry } from '../../common/metrics/metrics.ts';
import { loadKernelTcp } from '../../common/port/listener/kernel-tcp.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { TransientSet } from '../../common/runtime/transient-map.ts';
import type { Changes } from '../../common/runtime/wait.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import type { Destination } from '../balance/balancer.ts';
import { HttpSides } from '../http/http-sides.ts';
import { options } from '../options.ts';
import { type RouteContext, TcpRoute } from '../routes/tcp-route.ts';
import { BulkTurns } from '../sockets/bulk-turns.ts';
import { resetSocket } from '../sockets/endings.ts';

const host = '127.0.0.1';

/** What the registry says about one name. */
export interface UsedService extends Pick<RouteContext, 'balancer' | 'gate' | 'vacancies'> {
  readonly destination: Destination;
  /** Whether an intention is enforced. `onChange` reports when that may have changed. */
  isGuarded(): boolean;
  readonly onChange: Changes;
}

export interface UsedPortParts extends RoleEnvironment {
  /** Whether the command has this user. An intention admits the command, and not everybody who finds its port. */
  readonly isOwnUser: (user: number) => boolean;
}

export class UsedPort {
  readonly #service: UsedService;
  readonly #parts: UsedPortParts;
  readonly #context: RouteContext;
  readonly #warnings: ThrottledLog;
  /** The clients that have connected while no intention was enforced. */
  readonly #unknown = new TransientSet<Socket>();
  readonly #unfollow: () => void;
  #route!: TcpRoute;
  #sides: HttpSides | undefined;

  /** Rejects with Node's error if it cannot listen. */
  static async open(service: UsedService, parts: UsedPortParts): Promise<UsedPort> {
    await loadKernelTcp();
    const opened = new UsedPort(service, parts);
    const route = { ...service.destination, listen: { host, port: 0 }, answerTimeoutMs: 0, settings: {} };
    opened.#route = await TcpRoute.open(route, opened.#context);
    return opened;
  }

  private constructor(service: UsedService, parts: UsedPortParts) {
    const [{ balancer, gate, vacancies }, { clock, log }] = [service, parts];
    const divert = (client: Socket, serve: () => void): void => void this.#accept(client, serve);
    this.#service = service;
    this.#parts = parts;
    this.#context = {
      balancer,
      gate,
      vacancies,
      clock,
      log,
      divert,
      accessLog: undefined,
      turns: new BulkTurns(clock),
    };
    this.#warnings = new ThrottledLog(log, clock, { burst: 1, perSecond: 0.1 });
    let wasGuarded = service.isGuarded();
    this.#unfollow = service.onChange(() => {
      if (!wasGuarded && service.isGuarded()) for (const client of this.#unknown) void this.#resetIfStranger(client);
      wasGuarded = service.isGuarded();
    });
  }

  get address(): { readonly host: string; readonly port: number } {
    return this.#route.address;
  }

  /** The command has ended, so only what it has sent last may still be under way. */
  async close(graceMs: number): Promise<void> {
    const timer = this.#parts.clock.after(graceMs, () => this.#route.closeConnections());
    this.#unfollow();
    await Promise.all([this.#route.close(), this.#sides?.close(graceMs)]);
    timer.cancel();
  }

  async #accept(socket: Socket, serve: () => void): Promise<void> {
    const { balancer, destination } = this.#service;
    await balancer.pending(destination);
    if (this.#service.isGuarded()) await this.#resetIfStranger(socket);
    else socket.once('close', this.#unknown.add(socket));
    if (socket.destroyed) return;
    if (!balancer.isHttp(destination)) return serve();
    this.#sides ??= new HttpSides(
      { ...this.#context, metrics: new MetricsRegistry(), values: defaults() },
      this.#parts,
    );
    this.#sides.admit({ socket, address: host, destination, target: () => destination }, '--uses');
  }

  async #resetIfStranger(client: Socket): Promise<void> {
    // Only Linux has guards.
    const user = process.platform === 'linux' ? await socketUser(client) : 0;
    if (client.destroyed || (user !== undefined && this.#parts.isOwnUser(user))) return;
    resetSocket(client);
    const fields = { service: this.#service.destination.service, user };
    this.#warnings.warn('reset a connection of another user, because the service has an intention', fields);
  }
}

function defaults() {
  return loadOptions(options, { argv: [], env: {}, prefixes: [] }).values;
}
