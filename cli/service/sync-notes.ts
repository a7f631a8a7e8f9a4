// What `explain` adds about syncs: that instances are not being updated, and the problems that may be why
// some are missing. Pure.

import { labelOfService } from '../../registry/model/dns-label.ts';
import type { Instance } from '../../registry/model/instance.ts';
import { defaultServiceName } from '../../registry/model/kubernetes-name.ts';
import type { ListedSync } from '../reads/sync-read.ts';

export interface ExplainedService {
  readonly service: string;
  readonly instances: readonly Pick<Instance, 'node' | 'origin'>[];
}

export function syncNotes(syncs: readonly ListedSync[], { instances, service }: ExplainedService): readonly string[] {
  const origins = new Set(instances.map(({ origin }) => origin));
  /** By the origin of its instances, by its default name, or by its name in the text. */
  const concerns = (text: string): boolean => {
    const [, origin, namespace = '', name = ''] = /^([^:]* ([\w-]+)\/([\w-]+)): /.exec(text) ?? [];
    return origin === undefined
      ? text.endsWith(` ${service}`)
      : origins.has(origin) || defaultServiceName({ name, namespace }) === labelOfService(service);
  };
  return syncs.flatMap(({ leader, node, status }) => {
    if (instances.length > 0 && !instances.some((instance) => instance.node === node)) return [];
    const stall = leader === undefined ? 'no copy of it is working' : status?.trouble;
    const own = (status?.problems ?? []).filter(concerns).map((text) => `${node} reports: ${text}`);
    const hasOthers = instances.length === 0 && own.length === 0 && (status?.problemCount ?? 0) > 0;
    return [
      ...(stall === undefined ? [] : [`the instances of ${node} may be out of date: ${stall}`]),
      ...own,
      ...(hasOthers ? [`${node} reports problems, which may keep it out; "rollcall doctor" lists them`] : []),
    ];
  });
}
