// Decides whether Docker 28 or later drops what other machines send to the addresses that
// --docker-internal registers. Its API does not show the daemon's `allow-direct-routing`, nor the
// operator's own firewall rules, so the result is a warning and removes no instance. Pure.

import { isIPv6 } from 'node:net';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import type { SourcedService } from '../definitions/definition-files.ts';
import type { InspectedContainer } from './inspected-container.ts';

/** How each warning begins. */
export const directAccessSubject = '--docker-internal:';

/** `network` is the result of `Engine.filteredNetwork`. The text is the same for all its containers. */
export function directAccessWarning(
  { address, routedPorts = [], ports }: InspectedContainer,
  services: readonly SourcedService[],
  network: unknown,
): string | undefined {
  if (services.length === 0 || !isMapping(network) || network.Driver !== 'bridge') return undefined;
  const option = (name: string): unknown => Object(network.Options)[`com.docker.network.bridge.${name}`];
  const mode = option(isIPv6(address) ? 'gateway_mode_ipv6' : 'gateway_mode_ipv4');
  const isRouted = mode === 'routed' || Boolean(option('trusted_host_interfaces'));
  const isPublished = ({ definition }: SourcedService): boolean =>
    routedPorts.includes(definition.port) ||
    ports.some(({ bindings, port }) => port === definition.port && bindings.length > 0);
  if (mode === 'nat-unprotected' || (isRouted && services.every(isPublished))) return undefined;
  const what = `${isRouted ? 'unpublished ports' : 'containers'} in the network "${String(network.Name).slice(0, 64)}"`;
  return `${directAccessSubject} by default, Docker drops packets from other machines to ${what}`;
}
