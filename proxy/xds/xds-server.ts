// The two gRPC methods of the xDS port: discovery and load reports. This file admits streams within the limits, joins
// those of one connection, and tells them about changes that concern all names.

import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { type Call, failedStream, type Inbound, type Outbound } from '../../common/wire/api/call.ts';
import { callerPath } from '../../common/wire/api/caller-path.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { type LoadReports, reportPeriodMs } from '../../registry/direct/direct-client.ts';
import type { HostRegistry } from '../../registry/host-registry.ts';
import type { HostAddresses } from '../../registry/resolve/host-addresses.ts';
import { AdsStream } from './ads-stream.ts';
import type {
  DiscoveryRequest,
  DiscoveryResponse,
  LoadStatsRequest,
  LoadStatsResponse,
  Node,
} from './generated/messages.ts';
import { NameFeeds } from './name-feeds.ts';
import { StreamRights, type StreamRightsOptions } from './stream-rights.ts';
import { clientName, XdsClient } from './xds-client.ts';

/** A client has one stream for discovery, and one for load reports. */
export const streamsMax = 4_000;
/** A gRPC client has three for each name. */
const subscriptionsMax = 50_000;
const firstRequestMs = 10_000;
const countUsesMs = 60_000;
const complaintsMax = 10;
/** Complaints are in a record of the cluster, so clients must not decide how often that is written. */
const complainMs = 1_000;

export interface XdsServerOptions extends RoleEnvironment, StreamRightsOptions {
  readonly registry: HostRegistry;
  readonly hosts: HostAddresses;
  readonly domains: readonly string[];
}

interface Connection {
  /** From the first request for discovery on, until the last such stream has ended. */
  client: XdsClient | undefined;
  readonly streams: Set<AdsStream>;
  readonly reports: Set<LoadReports>;
}

/** What a stream does with the requests of its client. `receive` may throw an ApiError, which ends the stream. */
interface Receiver<Request> {
  receive(request: Request): void;
  close(): void;
}

export class XdsServer {
  readonly #options: XdsServerOptions;
  readonly #feeds: NameFeeds;
  readonly #streamLimit = new FairShare({ name: 'xDS streams', max: streamsMax });
  readonly #subscriptions = new FairShare({ name: 'xDS subscriptions', max: subscriptionsMax });
  readonly #connections = new WeakMap<object, Connection>();
  /** With what ends each. */
  readonly #streams = new Map<AdsStream, (error: unknown) => void>();
  readonly #ends: readonly ((() => void) | undefined)[];
  #areComplaintsDue = false;

  constructor(options: XdsServerOptions) {
    const { acls, clock, domains, hosts, limitList, registry } = options;
    const { resolver } = registry;
    const feeds = new NameFeeds({ clock, domains, hosts, resolver });
    const timer = clock.every(countUsesMs, () => this.#forEachStream((stream) => stream.countUses()));
    const reviewRights = (): void => this.#forEachStream((stream) => stream.reviewRights());
    let { version } = resolver;
    this.#options = options;
    this.#feeds = feeds;
    this.#ends = [
      () => timer.cancel(),
      hosts.onChange(() => feeds.outdate()),
      acls?.onChange(reviewRights),
      registry.onChange(() => {
        if (version === resolver.version) return;
        version = resolver.version;
        feeds.outdate();
        // Permissions that hide nothing here may hide something in a new datacenter.
        if (acls?.isOn) reviewRights();
      }),
      ...[this.#streamLimit, this.#subscriptions, feeds.limit].map((limit) => limitList?.add(limit)),
    ];
  }

  discover(call: Call, out: Outbound<DiscoveryResponse>): Inbound<DiscoveryRequest> {
    const { clock, random, registry } = this.#options;
    return this.#accept(call, out, (first, fail) => {
      const rights = new StreamRights(call, first.node, this.#options);
      rights.admit();
      const connection = this.#connectionOf(call);
      const { directClients } = registry;
      connection.client ??= new XdsClient(first, call.peer, {
        clock,
        random,
        directClients,
        traffic: registry.reportTraffic(),
      });
      const { client, reports, streams } = connection;
      for (const each of reports) client.attach(each);
      const shared = { clock, feeds: this.#feeds, subscriptions: this.#subscriptions };
      const stream = new AdsStream({ ...shared, client, out, rights, onComplaint: () => this.#complain() });
      streams.add(stream);
      this.#streams.set(stream, fail);
      const close = (): void => {
        if (streams.delete(stream) && streams.size === 0) {
          client.close();
          connection.client = undefined;
        }
        this.#streams.delete(stream);
        stream.close();
      };
      return { receive: (request) => stream.receive(request), close };
    });
  }

  reportLoad(call: Call, out: Outbound<LoadStatsResponse>): Inbound<LoadStatsRequest> {
    return this.#accept(call, out, () => {
      const connection = this.#connectionOf(call);
      const sinceMs = this.#options.clock.monotonicMs();
      const reports: LoadReports = { sinceMs, lastMs: 0, open: new Map(), isPartial: false };
      connection.reports.add(reports);
      connection.client?.attach(reports);
      out.send({ sendAllClusters: true, loadReportingInterval: { seconds: reportPeriodMs / 1_000, nanos: 0 } });
      let isFirst = true;
      return {
        receive({ clusterStats }) {
          // The first request only opens the stream.
          if (!isFirst) connection.client?.report(reports, clusterStats);
          isFirst = false;
          if (connection.client?.isEnvoy) for (const stream of connection.streams) stream.update();
        },
        close() {
          connection.reports.delete(reports);
          connection.client?.detach(reports);
        },
      };
    });
  }

  close(): void {
    for (const end of this.#ends) end?.();
  }

  /** `open` is called with the first request, which must come soon. */
  #accept<Request extends { readonly node?: Node | undefined }>(
    call: Call,
    out: Outbound<unknown>,
    open: (first: Request, fail: (error: unknown) => void) => Receiver<Request>,
  ): Inbound<Request> {
    const [address = '', peer = ''] = callerPath(call);
    let node: Node | undefined;
    const refused = (error: Error): Error => {
      // Each attempt may come from another port.
      this.#options.registry.directClients.refuse(clientName(node, call.peer.replace(/:\d+$/, '')), error.message);
      return error;
    };
    const release = this.#streamLimit.take([address, peer]);
    if (release === undefined) {
      return failedStream(
        out,
        refused(new ApiError(Status.RESOURCE_EXHAUSTED, `this host has ${streamsMax} xDS streams already`)),
      );
    }
    let receiver: Receiver<Request> | undefined;
    const close = (): void => {
      deadline.cancel();
      release();
      receiver?.close();
      receiver = undefined;
    };
    const fail = (error: unknown): void => {
      close();
      out.fail(refused(error as Error));
    };
    const deadline = this.#options.clock.after(firstRequestMs, () =>
      fail(new ApiError(Status.DEADLINE_EXCEEDED, 'the stream has sent no request')),
    );
    return {
      // The transport ends the stream with an error that is thrown here, and then calls `cancel`.
      message(request) {
        deadline.cancel();
        node ??= request.node;
        try {
          receiver ??= open(request, fail);
          receiver.receive(request);
        } catch (error) {
          throw refused(error as Error);
        }
      },
      end() {
        close();
        out.end();
      },
      cancel: close,
    };
  }

  #connectionOf(call: Call): Connection {
    return this.#connections.getOrInsertComputed(call.connection!, () => ({
      client: undefined,
      streams: new Set(),
      reports: new Set(),
    }));
  }

  #forEachStream(act: (stream: AdsStream) => void): void {
    for (const [stream, fail] of this.#streams) {
      try {
        act(stream);
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        fail(error);
      }
    }
  }

  #complain(): void {
    if (this.#areComplaintsDue) return;
    this.#areComplaintsDue = true;
    this.#options.clock.after(complainMs, () => {
      this.#areComplaintsDue = false;
      const complaints = [...this.#streams.keys()].flatMap(({ complaint }) => complaint ?? []);
      this.#options.registry.status.problems.set('xds', complaints.slice(0, complaintsMax));
    });
  }
}
