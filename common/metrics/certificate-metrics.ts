// The validity of every certificate and CA that this process uses, as metrics. `doctor` reads those
// of the members.

import { certificatesInUse } from '../tls/credentials.ts';
import type { Validity } from '../tls/validity.ts';
import type { MetricsRegistry } from './metrics.ts';

export const certificateStartMetric = 'rollcall_certificate_start_timestamp_seconds';
export const certificateEndMetric = 'rollcall_certificate_expiry_timestamp_seconds';

/** When the first certificate of this process ends, in wall-clock ms. CAs do not count. */
export function ownCertificateEndMs(): number | undefined {
  const own = certificatesInUse().filter(({ flag }) => /-cert(?:-file)?$/.test(flag));
  return own.length === 0 ? undefined : Math.min(...own.map(({ validity }) => validity.endMs));
}

export function registerCertificateMetrics(registry: MetricsRegistry): void {
  const register = (name: string, help: string, field: keyof Validity): void =>
    registry.readsSeries({
      name,
      help,
      labels: ['option', 'file'],
      read: () => certificatesInUse().map(({ flag, path, validity }) => [[flag, path], validity[field] / 1000]),
    });
  register(
    certificateStartMetric,
    'Unix time at which a certificate or CA that this process uses became valid.',
    'startMs',
  );
  register(certificateEndMetric, 'Unix time at which a certificate or CA that this process uses expires.', 'endMs');
}
