// Settings with which etcd starts, but which cannot work here as they are. Each gets the closest
// meaning that is no less safe, and a warning, so that a configuration that starts etcd starts us.

import { describeOrigin, type Origin } from '../../common/config/assignment.ts';
import { formatSize, parseDuration } from '../../common/runtime/units.ts';
import { wantsToJoin } from './joining.ts';
import type { ServerValues } from './server-options.ts';

/** Members cannot send each other more, as a log entry or a row of a snapshot (peer/limits.ts). */
export const requestBytesMax = 30 * 1024 * 1024;

/** Suites that Go knows and HTTP/2 prohibits (RFC 9113, appendix A). */
const olderSuite =
  /^TLS_(?:RSA_WITH_AES_(?:128_GCM_SHA256|256_GCM_SHA384)|(?:ECDHE_RSA|ECDHE_ECDSA|RSA)_WITH_(?:RC4_128_SHA|3DES_EDE_CBC_SHA|AES_128_CBC_SHA256|AES_(?:128|256)_CBC_SHA))$/;

const formerCaFlags = [
  { name: 'ca-file', former: 'caFile', present: 'trustedCaFile', cert: 'certFile', use: '--trusted-ca-file' },
  {
    name: 'peer-ca-file',
    former: 'peerCaFile',
    present: 'peerTrustedCaFile',
    cert: 'peerCertFile',
    use: '--peer-trusted-ca-file',
  },
] as const;

export function adaptSettings(
  given: ServerValues,
  origins: ReadonlyMap<string, Origin>,
): { readonly values: ServerValues; readonly warnings: readonly string[] } {
  let values = given;
  const warnings: string[] = [];
  const change = (name: string, changes: Partial<ServerValues>, what: string): void => {
    const origin = origins.get(name);
    values = { ...values, ...changes };
    warnings.push(`${origin === undefined ? `--${name}` : describeOrigin(origin)}: ${what}`);
  };
  // `rollcall run` sets ROLLCALL_ADDRESS for its command, which may be a server.
  if (origins.get('address')?.kind === 'environment' && !wantsToJoin(given)) values = { ...values, address: '' };
  if (given.maxRequestBytes > requestBytesMax) {
    const what = `lowered to ${formatSize(requestBytesMax)}, the most that members can send each other`;
    change('max-request-bytes', { maxRequestBytes: requestBytesMax }, what);
  }
  const older = given.cipherSuites.filter((suite) => olderSuite.test(suite));
  // An empty list would mean all suites, so a list of only older ones is still refused.
  if (older.length > 0 && older.length < given.cipherSuites.length) {
    const cipherSuites = given.cipherSuites.filter((suite) => !older.includes(suite));
    change('cipher-suites', { cipherSuites }, `left out, because HTTP/2 prohibits them: ${older.join(', ')}`);
  }
  for (const { name, former, present, cert, use } of formerCaFlags) {
    if (given[former] === '') continue;
    // etcd 3.3 demands certificates with it. Ignoring it, as later ones do, lets everybody in.
    if (given[present] === '' && given[cert] !== '') change(name, { [present]: given[former] }, `taken as ${use}`);
    else change(name, {}, `ignored: use ${use}, with a certificate`);
  }
  const { autoCompactionMode, autoCompactionRetention = '', listenClientUrls, advertiseClientUrls } = given;
  // etcd takes the nanoseconds for a number of revisions, which is never reached.
  if (autoCompactionMode === 'revision' && (parseDuration(autoCompactionRetention) ?? 0) > 0) {
    const what = 'ignored, so all history is kept: a duration needs --auto-compaction-mode=periodic';
    change('auto-compaction-retention', { autoCompactionRetention: '0' }, what);
  }
  // etcd demands both only of flags and variables.
  const isInFile = origins.get('listen-client-urls')?.kind === 'file';
  if (isInFile && listenClientUrls !== undefined && advertiseClientUrls === undefined) {
    const urls = listenClientUrls.map((url) => url.replace(/\/\/(?:0\.0\.0\.0|\[::\]):/, '//localhost:'));
    change(
      'listen-client-urls',
      { advertiseClientUrls: urls },
      `advertise-client-urls is missing; using ${urls.join()}`,
    );
  }
  return { values, warnings };
}
