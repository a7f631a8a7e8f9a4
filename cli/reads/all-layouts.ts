// Reads our registry together with those of other systems, for commands that only look. Commands
// that change keys use registry-read.ts alone, because we never write to other layouts.

import { foreignLayoutsOf } from '../../registry/catalog/foreign-options.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { dnsLabel, labelOfService } from '../../registry/records/names/dns-label.ts';
import type { Session } from '../session.ts';
import { type ReadRegistry, type RegistryContent, readRegistry, readRows } from './registry-read.ts';
import { type Survey, type SurveyOptions, surveyRegistry } from './registry-survey.ts';

/** Reads all services, or one. Instances of other layouts come last. */
export async function readAllLayouts(session: Session, service?: string): Promise<RegistryContent> {
  const own = await readRegistry(session, service, { layouts: foreignLayoutsOf(session.global) });
  return withOtherLayouts(session, own, service);
}

/** Like `readAllLayouts` for all services, of which most are only counted (registry-survey.ts). */
export async function surveyAllLayouts(session: Session, wanted?: SurveyOptions['wanted']): Promise<Survey> {
  const own = await surveyRegistry(session, { layouts: foreignLayoutsOf(session.global), wanted });
  return { ...own, ...(await withOtherLayouts(session, own)) };
}

/** Reads the other layouts of the catalog, and also loads them into it. */
export async function withOtherLayouts(
  session: Session,
  own: ReadRegistry,
  service?: string,
): Promise<RegistryContent> {
  const [instances, unreadable] = [[...own.instances], [...own.unreadable]];
  for (const layout of own.catalog.layouts.slice(1)) {
    const { revision, rows } = await readRows(session, layout.prefix);
    own.catalog.load(layout, rows, revision);
    for (const { key: bytes, value, lease } of rows) {
      const key = bytes.toString();
      const reading = layout.read(key, value);
      if (reading.kind === 'problem' && (service === undefined || key.split('/').includes(service))) {
        unreadable.push({ key, problem: reading.problem });
      }
      if (reading.kind !== 'instance') continue;
      const { instance } = reading;
      const isWanted = service === undefined || dnsLabel(instance.service) === dnsLabel(service);
      if (isWanted) instances.push({ key, instance, lease, isUnchecked: false });
    }
  }
  return { instances, unreadable };
}

export async function readAnySpelling(session: Session, service: string): Promise<readonly Instance[]> {
  const { instances } = await readAllLayouts(session, service);
  if (instances.length > 0) return instances.map(({ instance }) => instance);
  // As in DNS, the spelling of a name does not matter.
  const label = labelOfService(service);
  const survey = await surveyAllLayouts(session, () => (each) => each.label === label);
  return survey.instances.flatMap(({ instance }) => (labelOfService(instance.service) === label ? instance : []));
}
