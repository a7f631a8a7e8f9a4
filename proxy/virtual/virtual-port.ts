// Adapter: the one socket at which the connections to all virtual addresses arrive. It finds out
// which address a client has dialed, and serves it like a TCP route or like the HTTP port.
// network/virtual/DESIGN.md says how they get here.

import type { Server, Socket } from 'node:net';
import { formatHostPort, type HostPort } from '../../common/config/host-port.ts';
import type { LogFields } from '../../common/log.ts';
import { bind, unbind } from '../../common/port/listener/bind.ts';
import { createBurstServer } from '../../common/port/listener/burst-server.ts';
import { farewell } from '../../common/port/listener/farewell.ts';
import { dialedPlace, saveSyns, stampedUser } from '../../common/port/listener/kernel-tcp.ts';
import { codeOf } from '../../common/runtime/error-text.ts';
import { type RoleEnvironment, StartError } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { TransientSet } from '../../common/runtime/transient-map.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import type { Sender } from '../../network/intentions/plan.ts';
import { testGreeting } from '../../network/virtual/machine-setup.ts';
import type { VirtualAddresses } from '../../network/virtual/virtual-addresses.ts';
import { nameText } from '../../network/virtual/virtual-name.ts';
import { limitsFor } from '../attempts/limits.ts';
import type { Plan } from '../attempts/work.ts';
import type { Destination } from '../balance/balancer.ts';
import { causeOf } from '../balance/destination.ts';
import type { HttpSides } from '../http/http-sides.ts';
import type { RouteContext } from '../routes/tcp-route.ts';
import { cutSocket, resetSocket } from '../sockets/endings.ts';
import { setVirtualRange } from '../sockets/own-ports.ts';
import { untilQuiet } from '../sockets/until-quiet.ts';
import { hasUnjoined } from '../tunnel/joined-sockets.ts';
import { Tunnel } from '../tunnel/tunnel.ts';
import { ClosedAddresses } from './closed-addresses.ts';
import type { RefusingParts } from './refusing-names.ts';

export interface VirtualPortParts extends Pick<RefusingParts, 'probePort' | 'random' | 'vacancies'> {
  readonly addresses: VirtualAddresses;
  readonly context: RouteContext;
  /** Made at the first client of an HTTP service. */
  readonly sides: () => HttpSides;
}

const limits = limitsFor('tcp');
/** The rule gives the connections of local programs the address that they have dialed as their source. */
const localClient = '127.0.0.1';
const warningRate = { burst: 5, perSecond: 0.1 } as const;

export class VirtualPort {
  readonly #parts: VirtualPortParts;
  readonly #listening: Task;
  readonly #warnings: ThrottledLog;
  /** Those that are not served as HTTP. */
  readonly #clients = new TransientSet<Socket>();
  #listener: { readonly server: Server; readonly place: HostPort; readonly closed: ClosedAddresses } | undefined;
  #sides: HttpSides | undefined;

  private constructor(parts: VirtualPortParts, environment: RoleEnvironment) {
    this.#parts = parts;
    this.#warnings = new ThrottledLog(environment.log, environment.clock, warningRate);
    this.#listening = new Task(environment, { name: 'listen for virtual addresses', run: () => this.#listen() });
  }

  /** Listens as soon as the machine is set up. Rejects with a StartError if it is, and this user may not listen. */
  static async open(parts: VirtualPortParts, environment: RoleEnvironment): Promise<VirtualPort> {
    const opened = new VirtualPort(parts, environment);
    parts.addresses.onSetup = () => opened.#listening.want();
    parts.addresses.onUse = (address, name) => opened.#listener?.closed.used(address, name);
    // These are from the last process.
    for (const { client } of parts.context.joined ?? []) {
      client.socket.once('close', parts.addresses.connected(opened.#dialedBy(client.socket)));
    }
    await opened.#listening.runNow();
    const { failure } = opened.#listening;
    if (failure?.code !== 'EACCES') return opened;
    await opened.close(0);
    throw new StartError(failure.error);
  }

  /** Whether a client is not joined with an instance yet. */
  get isBusy(): boolean {
    return hasUnjoined(this.#clients, this.#parts.context.joined);
  }

  /** Like `ClientPort.close`. */
  async dismiss(options = { farewell: false }): Promise<void> {
    await this.#listening.stop();
    this.#unbind();
    if (options.farewell && this.#sides?.hasAdmitted) await farewell(this.#parts.context.clock);
  }

  /** Gives TCP connections `graceMs` to end. The owner of the HTTP sides closes the others. */
  async close(graceMs: number): Promise<void> {
    await this.dismiss();
    setVirtualRange(undefined);
    await untilQuiet(this.#parts.context.clock, graceMs, () => this.#clients.size > 0);
    for (const client of this.#clients) cutSocket(client);
  }

  async #listen(): Promise<void> {
    const { addresses, context } = this.#parts;
    const { setup } = addresses;
    // The table may no longer be that of the set-up.
    if (addresses.isOfOther) this.#unbind();
    if (setup === undefined || setup.port === this.#listener?.place.port) return;
    const place = { host: setup.range.gateway, port: setup.port };
    const server = createBurstServer({ pauseOnConnect: true }, (client) => this.#accept(client));
    const user = process.getuid!();
    if (setup.users.length > 0 && !setup.users.includes(user)) throw notPermitted(`user ${user} may not serve them`);
    await bind(server, place).catch((error: unknown) => {
      addresses.isPortTaken = true;
      throw codeOf(error) === 'EACCES' ? notPermitted(`port ${place.port} needs CAP_NET_BIND_SERVICE`) : error;
    });
    addresses.isPortTaken = false;
    if (context.gate !== undefined) saveSyns(server);
    server.on('error', (error) => this.#warnings.warn('accepting a connection failed', { error: error.message }));
    this.#unbind();
    const closed = new ClosedAddresses({
      ...this.#parts,
      clock: context.clock,
      warnings: this.#warnings,
      port: place.port,
    });
    this.#listener = { server, place, closed };
    for (const [address, name] of addresses.lately()) closed.used(address, name);
    setVirtualRange(setup.range);
  }

  #unbind(): void {
    if (this.#listener !== undefined) unbind(this.#listener.server, this.#listener.place, () => {});
    this.#listener?.closed.close();
    this.#listener = undefined;
  }

  #dialedBy(client: Socket): string {
    const { remoteAddress = '' } = client;
    return this.#parts.addresses.range.has(remoteAddress) ? remoteAddress : (dialedPlace(client)?.host ?? '');
  }

  #accept(client: Socket): void {
    const { addresses, context } = this.#parts;
    const { remoteAddress = '', remotePort = 0 } = client.on('error', () => {});
    const isLocal = addresses.range.has(remoteAddress);
    const dialed = this.#dialedBy(client);
    const from = { host: isLocal ? localClient : remoteAddress, port: remotePort };
    const destination = addresses.nameAt(dialed);
    if (dialed === addresses.range.testAddress) client.end(testGreeting).destroySoon();
    else if (destination === undefined) this.#refuse(client, { address: dialed, cause: 'no name has this address' });
    else {
      const forget = this.#clients.add(client);
      client.on('close', forget).once('close', addresses.connected(dialed));
      const sender = context.gate && (isLocal ? stampedUser(client) : remoteAddress);
      const dialing = { client, destination, dialed, forget, from, sender };
      const pending = context.balancer.pending(destination);
      if (pending === undefined) this.#serve(dialing);
      else void pending.then(() => this.#serve(dialing));
    }
  }

  #serve({ client, destination: named, dialed, forget, from, sender }: Dialing): void {
    const { context, sides } = this.#parts;
    if (client.destroyed) return;
    const target = context.balancer.atPort(named, dialedPlace(client)?.port ?? 0);
    const destination = target();
    const onRefusals: Plan['onRefusals'] = (refusers) => this.#listener?.closed.refused(dialed, refusers);
    if (context.balancer.isHttp(destination)) {
      forget();
      this.#sides ??= sides();
      const peer = { socket: client, address: from.host, destination: named, target, sender, onRefusals };
      this.#sides.admit(peer, '--virtual-range');
      return;
    }
    new Tunnel(context, {
      client,
      address: from.host,
      sender,
      target: destination,
      limits,
      onRefusals,
      isVirtual: true,
      isPassable: true,
      refuse: ({ absence, cause }) => {
        this.#refuse(client, {
          address: dialed,
          name: nameText(destination),
          cause: absence ? causeOf(absence) : cause,
        });
      },
      record: () => ({ kind: 'tcp', listen: dialed, client: formatHostPort(from) }),
    }).start();
  }

  #refuse(client: Socket, fields: LogFields): void {
    resetSocket(client);
    this.#warnings.warn('reset a connection to a virtual address', fields);
  }
}

interface Dialing {
  readonly client: Socket;
  readonly destination: Destination;
  /** The virtual address. */
  readonly dialed: string;
  /** Takes it out of `#clients`. */
  readonly forget: () => void;
  readonly from: HostPort;
  readonly sender: Sender | undefined;
}

function notPermitted(why: string): Error {
  const advice = 'run "rollcall virtual setup" again with --host-user and the user of this host';
  return Object.assign(new Error(`cannot listen for virtual addresses: ${why}; ${advice}`), { code: 'EACCES' });
}
