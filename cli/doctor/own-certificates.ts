// Adapter: the validity of the certificate and the CA that this command uses.

import { readUserBytes } from '../../common/files/user-file.ts';
import { certificatesOf } from '../../common/tls/pem-file.ts';
import { type Validity, validities } from '../../common/tls/validity.ts';

/** Empty paths mean none. The files have been read before, so they exist and have certificates. */
export function ownCertificates({
  cacert,
  cert,
}: {
  readonly cacert: string;
  readonly cert: string;
}): { readonly name: string; readonly validity: Validity }[] {
  const pemOf = (flag: string, path: string): string =>
    path === '' ? '' : certificatesOf(readUserBytes(path), { flag, path });
  const found = validities({ cert: pemOf('--cert', cert), ca: pemOf('--cacert', cacert) });
  return [
    ...(found.cert === undefined ? [] : [{ name: `the client certificate ${cert}`, validity: found.cert }]),
    ...(found.ca === undefined ? [] : [{ name: `the CA ${cacert}`, validity: found.ca }]),
  ];
}
