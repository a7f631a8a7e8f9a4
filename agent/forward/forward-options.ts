// The settings with which a host leaves keys, locks and events to a Consul.

import { defineOptions, type OptionValues } from '../../common/config/option.ts';
import { rowsIn } from '../../common/config/option-rows.ts';
import { consulTlsOptions, consulUrl } from '../../common/consul/consul-options.ts';
import { UsageError } from '../../common/runtime/role.ts';

export const forwardOptions = defineOptions({
  'consul-forward': rowsIn('Consul').text(
    'URL',
    "URL of a Consul to which the agent forwards KV, transaction, session and event requests, with the caller's token",
  ),
  ...consulTlsOptions,
});

export type ForwardValues = OptionValues<typeof forwardOptions>;

/** Undefined if the host does not forward. Throws a UsageError. */
export function forwardUrl({ consulCacert, consulCert, consulForward, consulKey }: ForwardValues): URL | undefined {
  if (consulForward === '') return undefined;
  const url = consulUrl(consulForward, '--consul-forward');
  if (url.protocol === 'http:' && consulCacert + consulCert + consulKey !== '') {
    throw new UsageError('--consul-forward: must begin with https:// if --consul-cacert or --consul-cert is set');
  }
  return url;
}
