// The name of the service that a Kubernetes Service becomes if no annotation gives it one.

import { labelOfService } from './dns-label.ts';

/** `NAME-NAMESPACE`. Each may have 63 characters, so a long one is cut, and ends with a hash of the whole. */
export function defaultServiceName({ name, namespace }: Readonly<Record<'name' | 'namespace', string>>): string {
  return labelOfService(`${name}-${namespace}`);
}
