// Connects the directory of --config-dir to a running agent: its services, and the protection that its files ask for.

import type { HostAcls } from '../access/acl/host-acls.ts';
import type { ClusterClient } from '../common/client/cluster-client.ts';
import { close } from '../common/runtime/close.ts';
import type { RoleEnvironment } from '../common/runtime/role.ts';
import type { ProblemList } from '../registry/records/nodes/problem-list.ts';
import type { AgentSettings } from './agent-settings.ts';
import type { DataDirectory } from './data-directory.ts';
import { openDefinitionDirectory } from './definitions/definition-directory.ts';
import { DemandedProtection } from './demanded-protection.ts';
import type { OpenedAgent } from './open-agent.ts';

interface FileParts extends RoleEnvironment, Pick<AgentSettings, 'httpPlaces'> {
  readonly values: { readonly configDir: string };
  readonly acls: HostAcls | undefined;
  readonly client: ClusterClient;
  readonly closers: AsyncDisposableStack;
  readonly data: DataDirectory;
  readonly problems: ProblemList;
}

export function filesProtection({ acls, client, httpPlaces, log, problems }: FileParts): DemandedProtection {
  return new DemandedProtection({
    acls,
    log,
    places: httpPlaces,
    // DNS may supply the endpoints later. The first answer about the ACLs then causes another look.
    hasClusterTls: () => client.endpointStatus().every(({ endpoint }) => /^(?:https|unix)/.test(endpoint)),
    onProblems: (all) => problems.set('protection', all),
  });
}

/** Resolves when the files have been read once. */
export async function followFiles(
  parts: FileParts,
  opened: OpenedAgent,
  protection: DemandedProtection,
): Promise<void> {
  const { clock, closers, data, log, values } = parts;
  const { last } = data.fileVersions;
  const directory = await openDefinitionDirectory({
    directory: values.configDir,
    clock,
    log,
    onFiles(files) {
      opened.setFiles(files);
      protection.set(opened.agent.files.demands);
    },
    ...(opened.agent.services().length + last.size === 0 ? {} : { earlier: last.keys() }),
  });
  closers.adopt(directory, close);
  opened.agent.reload = async () => {
    const failure = await directory.reload();
    return failure === undefined ? opened.agent.files.errors : [failure];
  };
}
