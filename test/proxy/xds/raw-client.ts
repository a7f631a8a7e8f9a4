// An xDS client that does only what a test tells it, for what no library does on purpose. It encodes with the official
// .proto files that come with gRPC for Node.js, so it also checks the field numbers of ours.

import { connect } from 'node:http2';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';
import { type ResourceKind, resourceTypes } from '../../../proxy/xds/resources.ts';
import { eventually } from '../../harness/eventually.ts';
import type { Scope } from '../../harness/rollcall.ts';

const deps = join(dirname(createRequire(import.meta.url).resolve('@grpc/grpc-js-xds/package.json')), 'deps');
const definitions = loadSync(
  [
    'envoy/service/discovery/v3/ads.proto',
    'envoy/service/load_stats/v3/lrs.proto',
    'envoy/config/endpoint/v3/endpoint.proto',
  ],
  {
    includeDirs: ['envoy-api', 'xds', 'googleapis', 'protoc-gen-validate'].map((name) => join(deps, name)),
    defaults: true,
  },
);
const methodOf = (service: string, name: string) =>
  (definitions[`envoy.service.${service}`] as ServiceDefinition)[name]!;
export const ads = methodOf('discovery.v3.AggregatedDiscoveryService', 'StreamAggregatedResources');
const lrs = methodOf('load_stats.v3.LoadReportingService', 'StreamLoadStats');
const assignmentType = definitions['envoy.config.endpoint.v3.ClusterLoadAssignment'] as unknown as {
  deserialize(bytes: Buffer): Assignment;
};

interface Assignment {
  readonly clusterName: string;
  readonly endpoints: readonly {
    readonly locality: { readonly subZone: string };
    readonly priority: number;
    readonly loadBalancingWeight: { readonly value: number };
    readonly lbEndpoints: readonly { readonly healthStatus: number }[];
  }[];
}

export interface Response {
  readonly typeUrl: string;
  readonly nonce: string;
  readonly versionInfo: string;
  readonly resources: readonly { readonly value: Buffer }[];
}

export function assignmentsOf({ resources }: Response): Assignment[] {
  return resources.map(({ value }) => assignmentType.deserialize(value));
}

/** The slots of the instances in a response with endpoints. */
export function slotsOf(response: Response): string[] {
  return assignmentsOf(response)
    .flatMap(({ endpoints }) => endpoints.map(({ locality }) => locality.subZone))
    .sort();
}

export function framed(message: Buffer, length: number = message.length): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(length, 1);
  return Buffer.concat([prefix, message]);
}

/** One connection. `node` goes with the first request of each stream. */
export function rawClient(t: Scope, port: number, node: object = { userAgentName: 'raw' }) {
  const session = connect(`http://127.0.0.1:${port}`).on('error', () => {});
  t.teardown(() => session.destroy());
  const open = (method: typeof ads, headers: Record<string, string> = {}) => {
    const head = { ':method': 'POST', ':path': method.path, 'content-type': 'application/grpc', te: 'trailers' };
    const stream = session.request({ ...head, ...headers }).on('error', () => {});
    const responses: Response[] = [];
    let [unread, status, isFirst] = [Buffer.alloc(0), undefined as string | undefined, true];
    for (const event of ['response', 'trailers']) {
      stream.on(event, (fields: Record<string, string>) => {
        if (fields['grpc-status'])
          status = `${fields['grpc-status']} ${decodeURIComponent(fields['grpc-message'] ?? '')}`;
      });
    }
    stream.on('data', (chunk: Buffer) => {
      unread = Buffer.concat([unread, chunk]);
      while (unread.length >= 5 && unread.length >= 5 + unread.readUInt32BE(1)) {
        const end = 5 + unread.readUInt32BE(1);
        responses.push(method.responseDeserialize(unread.subarray(5, end)) as Response);
        unread = unread.subarray(end);
      }
    });
    return {
      responses,
      write: (bytes: Buffer) => void stream.write(bytes),
      send(request: object): void {
        stream.write(framed(method.requestSerialize({ ...request, ...(isFirst && { node }) })));
        isFirst = false;
      },
      next: () => eventually('an xDS response', () => responses.shift()),
      /** The code and the message with which the stream ends. */
      status: () => eventually('the end of an xDS stream', () => status),
    };
  };
  return {
    close: () => session.destroy(),
    open,
    /** Asks for these resources on a new stream. */
    subscribe(
      resourceNames: readonly string[],
      { kind = 'endpoints' as ResourceKind, versionInfo = '', headers = {} } = {},
    ) {
      const [stream, typeUrl] = [open(ads, headers), resourceTypes[kind]];
      stream.send({ typeUrl, resourceNames, versionInfo });
      const answer = ({ nonce }: Response, more: object = {}) =>
        stream.send({ typeUrl, resourceNames, responseNonce: nonce, ...more });
      return {
        ...stream,
        answer,
        /** Accepts the next response. */
        async accept(): Promise<Response> {
          const response = await stream.next();
          answer(response);
          return response;
        },
      };
    },
    /** Returns the function that reports the open calls at the instances of a service, by their slots. */
    reportLoad(service: string) {
      const stream = open(lrs);
      stream.send({});
      return (calls: Readonly<Record<string, number>>): void => {
        const upstreamLocalityStats = Object.entries(calls).map(([subZone, totalRequestsInProgress]) => {
          return { locality: { zone: service, subZone }, totalRequestsInProgress };
        });
        stream.send({ clusterStats: [{ clusterName: service, upstreamLocalityStats }] });
      };
    },
  };
}
