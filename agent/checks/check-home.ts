// Resolves relative check targets to the address that clients get, so that the checks test what the
// answers contain. `http: /healthz` of a service at 10.0.0.5:8080 -> http://10.0.0.5:8080/healthz.

import { formatHostPort } from '../../common/config/host-port.ts';
import type { CheckDefinition, CheckTarget } from './check-definition.ts';

export interface CheckHome {
  /** Undefined if not known yet. */
  readonly address: string | undefined;
  readonly port: number;
}

/** Returns undefined if the address to probe is not known yet. */
export function atHome(check: CheckDefinition, home: CheckHome): CheckDefinition | undefined {
  const target = absoluteTarget(check.target, home);
  return target === undefined ? undefined : { ...check, target };
}

function absoluteTarget(target: CheckTarget, { address, port }: CheckHome): CheckTarget | undefined {
  if ('host' in target && target.host === '') {
    return address === undefined ? undefined : { ...target, host: address };
  }
  if (target.kind !== 'http' || !target.url.startsWith('/')) return target;
  if (address === undefined) return undefined;
  return { ...target, url: new URL(`http://${formatHostPort({ host: address, port })}${target.url}`).href };
}
