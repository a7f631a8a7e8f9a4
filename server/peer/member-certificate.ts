// Tells a member's certificate from a client's where one CA has signed both. Members are dialed, so
// theirs name a host and are valid for a server; `rollcall cert create --client` gives neither.
// Pure.

import type { X509Certificate } from 'node:crypto';

/** RFC 5280 section 4.2.1.12: id-kp-serverAuth and anyExtendedKeyUsage. */
const serverUsages = ['1.3.6.1.5.5.7.3.1', '2.5.29.37.0'];

/**
 * Why `certificate` is not a member's; undefined if it is. `own` is the one with which this member
 * connects to others. What it lacks (--peer-client-cert-file) is not demanded of them.
 */
export function whyNoMember(certificate: X509Certificate, own: X509Certificate): string | undefined {
  if (isForServer(own) && !isForServer(certificate)) return 'it is not valid for a server (serverAuth)';
  if (namesHost(own) && !namesHost(certificate)) return 'it names no address or host';
  return undefined;
}

/** Node's `keyUsage` has the extended usages. A certificate without any is valid for all. */
function isForServer({ keyUsage }: X509Certificate): boolean {
  return (keyUsage as readonly string[] | undefined)?.some((usage) => serverUsages.includes(usage)) ?? true;
}

function namesHost({ subjectAltName = '' }: X509Certificate): boolean {
  return /(?:^|, )(?:DNS|IP Address):/.test(subjectAltName);
}
