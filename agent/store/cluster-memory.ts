// Stores the endpoints of the cluster in the data directory, so that a restarted agent finds a
// cluster whose members were all replaced since its settings were written. The file is not
// essential: if it is lost or damaged, only the settings count.

import * as v from 'valibot';
import type { ClusterMemory, RememberedCluster } from '../../common/client/endpoints/cluster-tracker.ts';
import { parseEndpoints } from '../../common/client/endpoints/endpoint-address.ts';
import type { Logger } from '../../common/log.ts';
import * as field from '../../common/records/fields.ts';
import { type DataFiles, parseSaved } from './data-files.ts';

/** Explains the file to operators who open it. */
const about = 'written by the agent; remove this file to make it forget the cluster';

const fileName = 'cluster.json';
const damaged = 'cannot read the saved endpoints of the cluster; ignoring them';

export async function openClusterMemory(files: DataFiles, log: Logger): Promise<ClusterMemory> {
  return {
    last: parseSaved(await files.read(fileName), log, damaged, field.mapped(storedMemory, readMemory)),
    save({ configured, clusterId, endpoints }) {
      const memory = { about, clusterId: clusterId.toString(16), endpoints, configured };
      void files.write(fileName, `${JSON.stringify(memory, null, 2)}\n`);
    },
  };
}

const storedMemory = v.object({
  clusterId: v.string(),
  endpoints: v.array(v.string()),
  configured: v.array(v.string()),
});

function readMemory({ clusterId, endpoints, configured }: field.Value<typeof storedMemory>): RememberedCluster {
  if (endpoints.length > 0) parseEndpoints(endpoints);
  return { clusterId: BigInt(`0x${clusterId}`), endpoints, configured };
}
