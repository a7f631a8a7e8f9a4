// The product's own version and the version of etcd's API that it implements.

/** Equals the version in package.json; a test compares them. */
export const productVersion = '0.8.0';

/** Clients derive capabilities from this (`/version` "etcdserver", Maintenance.Status). */
export const apiVersion = '3.6.0';

/** The oldest release whose processes may run beside this one. The data of every release opens. */
export const oldestRelease = '0.7.0';

/** Why a process of this release is refused, and what to do; undefined if it is not. The oldest name no release. */
export function releaseRefusal(release: string | undefined): string | undefined {
  // `localeCompare` would load the tables of all languages.
  const rank = (text: string): number => text.split('.', 2).reduce((sum, part) => 1_000 * sum + Number(part), 0);
  if (release !== undefined && rank(release) >= rank(oldestRelease)) return undefined;
  return (
    `${release === undefined ? 'its release' : `release ${release}`} cannot run beside ${productVersion}; ` +
    `upgrade every machine to ${oldestRelease} first, or stop the old processes and start them with ${productVersion}`
  );
}
