// The two names of a service. Consul's clients may use a slash, which a key cannot have, so the catalog has
// `team/db` as `team-db`. ACL rules are about the name that was given, which the record therefore keeps.

import type { Instance } from './instance.ts';

type Names = Pick<Instance, 'service' | 'givenName'>;

/** The fields of an instance that is registered with this name. */
export function serviceNames(givenName: string): Names {
  const service = givenName.replaceAll('/', '-');
  return service === givenName ? { service } : { service, givenName };
}

/** The right to write a record goes by its key, so a record cannot claim the name of another service. */
export function givenNameOf({ givenName, service }: Names): string {
  return givenName !== undefined && serviceNames(givenName).service === service ? givenName : service;
}
