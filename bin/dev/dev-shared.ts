// Composition root of `rollcall dev --shared`: connects to the cluster that the client commands of this user would
// use, and copies its services into the local one.

import { withProfile } from '../../cli/profile.ts';
import { globalOptions } from '../../cli/settings/global-options.ts';
import { networkClient } from '../../common/client/network-client.ts';
import { createRoleClient } from '../../common/client/role-client.ts';
import type { Environment } from '../../common/config/environment.ts';
import { loadOptions } from '../../common/config/load-options.ts';
import { readUserText } from '../../common/files/user-file.ts';
import { close } from '../../common/runtime/close.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { type RoleEnvironment, type RunningRole, StartError, UsageError } from '../../common/runtime/role.ts';
import { SharedServices } from '../../sync/shared-services.ts';

/** `local` is the endpoint of the local server. Resolves when that has the services, with the shared endpoints as addresses. */
export async function startShared(local: string, env: Environment, environment: RoleEnvironment): Promise<RunningRole> {
  const { origins, values: given } = loadOptions(globalOptions, { argv: [], env, prefixes: [] });
  const profile = withProfile(given, origins, { env, readFile: readUserText });
  if (profile === undefined && !origins.has('endpoints'))
    throw new UsageError('--shared: needs a cluster; run "rollcall login" or "rollcall profile save" first');
  const values = profile?.global ?? given;
  if (values.user !== '' && !values.user.includes(':') && values.password + values.passwordFile === '')
    throw new UsageError('--shared: your profile has no password; set ROLLCALL_PASSWORD');
  await using closers = new AsyncDisposableStack();
  const shared = closers.adopt(createRoleClient(values, environment), close);
  const own = closers.adopt(networkClient({ ...environment, endpoints: [local] }), close);
  const services = closers.adopt(new SharedServices({ ...environment, shared, local: own }), close);
  await services.copied().catch((error: unknown) => {
    throw new StartError(`--shared: cannot read ${values.endpoints.join()}: ${messageOf(error)}`, { cause: error });
  });
  const opened = closers.move();
  return { addresses: values.endpoints, failed: new Promise(() => {}), stop: () => opened.disposeAsync() };
}
