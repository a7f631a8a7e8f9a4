// Decides whether this build knows the buckets of a snapshot file. etcd writes a storage version
// since 3.6; older files have none.

/** The newest storage version of etcd 3 whose buckets are known. */
const storageMinorMax = 7;

/** Why the file must not be restored, given the value of `storageVersion`; undefined if it may be. */
export function storageRefusal(file: string, stored: Buffer | undefined): string | undefined {
  const version = stored?.toString('latin1', 0, 40) ?? '';
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major < 3 || (major === 3 && minor <= storageMinorMax)) return undefined;
  return (
    `${file} has the storage version ${JSON.stringify(version)}, but this rollcall knows only ` +
    `those up to 3.${storageMinorMax}: restore it with a newer one`
  );
}
