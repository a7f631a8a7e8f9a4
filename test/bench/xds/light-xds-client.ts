// An xDS client of which one process can run thousands. Like a gRPC library, it has one connection with a stream for
// discovery and one for load reports, and asks for listeners, clusters and endpoints in this order. It does not
// decode the resources.

import type { ClusterStats, DiscoveryResponse } from '../../../proxy/xds/generated/messages.ts';
import { type ResourceKind, resourceTypes } from '../../../proxy/xds/resources.ts';
import { discover, reportLoad } from '../../../proxy/xds/xds-port.ts';
import type { Cleanup } from '../cleanup.ts';
import { openClient } from '../filling.ts';

const kinds: readonly ResourceKind[] = ['listener', 'cluster', 'endpoints'];

export interface LightXdsClientOptions {
  readonly port: number;
  readonly id: string;
  readonly names: readonly string[];
  readonly cleanup: Cleanup;
  /** Called when the client has sent its acknowledgment of these endpoints. */
  readonly onEndpoints?: (response: DiscoveryResponse) => void;
}

export interface LightXdsClient {
  /** Whether it has the endpoints of all its names. */
  readonly isReady: boolean;
  /** Whether one of its streams has ended. */
  readonly hasEnded: boolean;
  report(clusterStats: ClusterStats[]): void;
}

export function startLightXdsClient({ cleanup, id, names, onEndpoints, port }: LightXdsClientOptions): LightXdsClient {
  const connection = openClient(`127.0.0.1:${port}`, cleanup);
  const node = { id, userAgentName: 'gRPC Go', metadata: undefined };
  const request = {
    resourceNames: [...names],
    versionInfo: '',
    responseNonce: '',
    node: undefined,
    errorDetail: undefined,
  };
  let [asked, endpoints, hasEnded] = [1, 0, false];
  const end = (): void => {
    hasEnded = true;
  };
  const discovery = connection.open(
    discover,
    {},
    {
      message(response: DiscoveryResponse) {
        const { nonce, resources, typeUrl, versionInfo } = response;
        discovery.send({ ...request, typeUrl, versionInfo, responseNonce: nonce });
        if (typeUrl === resourceTypes.endpoints) {
          endpoints += resources.length;
          onEndpoints?.(response);
        } else if (asked < kinds.length) discovery.send({ ...request, typeUrl: resourceTypes[kinds[asked++]!] });
      },
      end,
      cancel: end,
    },
  );
  discovery.send({ ...request, node, typeUrl: resourceTypes.listener });
  const reports = connection.open(reportLoad, {}, { message() {}, end, cancel: end });
  reports.send({ node, clusterStats: [] });
  return {
    get isReady() {
      return endpoints >= names.length;
    },
    get hasEnded() {
      return hasEnded;
    },
    report: (clusterStats) => void reports.send({ node: undefined, clusterStats }),
  };
}
