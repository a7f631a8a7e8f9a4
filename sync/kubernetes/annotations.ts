// What the annotations of a Service ask for. Pure. A wrong one must not take a service out of the
// answers, so the value that the Service is registered with stays in its place. If there is none, a
// wrong name or port keeps the Service from being synced, and other annotations have their defaults.

import { nearestName } from '../../common/config/nearest.ts';
import {
  type Instance,
  metaKeyCharsMax,
  metaValueCharsMax,
  tagCharsMax,
  tagsMax,
} from '../../registry/records/instances/instance.ts';
import { defaultServiceName, labelProblem, quoted, serviceOctetsMax } from '../../registry/records/names/dns-label.ts';
import type { Annotations, KubeService } from './objects.ts';
import { prefixes } from './objects.ts';

const names = ['sync', 'name', 'port', 'tags', 'weight'] as const;
const metaPrefix = 'meta-';
/** The rest of an instance's metadata says where it comes from. */
const ownMetaPairsMax = 48;
const clusterTag = 'k8s';

export interface ServiceSettings {
  readonly name: string;
  /** The default port: the name of one of the Service's, or a number to use as it is. */
  readonly port: string | number | undefined;
  readonly tags: readonly string[];
  readonly weight: number;
  readonly meta: Readonly<Record<string, string>>;
}

/** Collects what is wrong with one Service. */
export interface Inquiry {
  readonly problems: string[];
  readonly registered: () => Instance | undefined;
}

/** Undefined without the annotation. It takes the words of Go's ParseBool, as consul-k8s does. */
export function wantsSync(annotations: Annotations, inquiry: Inquiry): boolean | undefined {
  const given = annotation(annotations, 'sync');
  if (given === undefined) return undefined;
  if (/^(1|t|true)$/i.test(given.value)) return true;
  if (/^(0|f|false)$/i.test(given.value)) return false;
  inquiry.problems.push(`${given.key} must be "true" or "false", not ${quoted(given.value)}`);
  return inquiry.registered() !== undefined;
}

/** Undefined if the Service cannot be synced. */
export function settingsOf(service: KubeService, inquiry: Inquiry): ServiceSettings | undefined {
  const { annotations } = service;
  const name = nameOf(service, inquiry);
  const port = portOf(service, inquiry);
  const rest = {
    tags: tagsOf(annotations, inquiry),
    weight: weightOf(annotations, inquiry),
    meta: metaOf(annotations, inquiry),
  };
  return name === undefined || port === undefined ? undefined : { name, port: port.choice, ...rest };
}

/** Misspelled annotations of ours. consul-k8s has others, which are for its mesh. */
export function unknownAnnotations(annotations: Annotations): readonly string[] {
  return Object.keys(annotations).flatMap((key) => {
    const name = /^rollcall\/(?:service-)?(.*)/.exec(key)?.[1];
    if (name === undefined || name.startsWith(metaPrefix) || names.some((known) => known === name)) return [];
    const nearest = nearestName(name, names);
    return `${key} is not an annotation of Rollcall${nearest === undefined ? '' : `; did you mean rollcall/${nearest}?`}`;
  });
}

function annotation(
  annotations: Annotations,
  name: (typeof names)[number],
): { readonly key: string; readonly value: string } | undefined {
  const key = prefixes.map((prefix) => prefix + name).find((each) => each in annotations);
  return key === undefined ? undefined : { key, value: annotations[key]!.trim() };
}

function nameOf(service: KubeService, inquiry: Inquiry): string | undefined {
  const given = annotation(service.annotations, 'name');
  if (given === undefined) return defaultServiceName(service);
  const problem = labelProblem(given.key, given.value, serviceOctetsMax);
  if (problem === undefined) return given.value;
  inquiry.problems.push(problem);
  return inquiry.registered()?.service;
}

function portOf(
  { annotations, ports }: KubeService,
  inquiry: Inquiry,
): { readonly choice: ServiceSettings['port'] } | undefined {
  const given = annotation(annotations, 'port');
  if (given === undefined || given.value === '') return { choice: undefined };
  const isName = (text: string | undefined): boolean => ports.some(({ name }) => name === text);
  if (isName(given.value)) return { choice: given.value };
  if (isWithin(given.value, 65535)) return { choice: Number(given.value) };
  inquiry.problems.push(
    `${given.key} must be a number or the name of a port of the Service, not ${quoted(given.value)}`,
  );
  const registered = inquiry.registered();
  if (registered === undefined) return undefined;
  const name = registered.ports?.find(({ isDefault }) => isDefault)?.name ?? '';
  return { choice: isName(name) ? name : registered.port };
}

/** Commas separate the tags, and `\,` is a comma within one. */
function tagsOf(annotations: Annotations, inquiry: Inquiry): readonly string[] {
  const given = annotation(annotations, 'tags');
  const own = (given?.value ?? '').split(/(?<!\\),/).map((tag) => tag.replaceAll('\\,', ',').trim());
  const tags = [...new Set([clusterTag, ...own.filter((tag) => tag !== '')])];
  if (tags.length <= tagsMax && tags.every((tag) => tag.length <= tagCharsMax)) return tags;
  inquiry.problems.push(`${given?.key} may have ${tagsMax - 1} tags of up to ${tagCharsMax} characters`);
  return inquiry.registered()?.tags ?? [clusterTag];
}

function weightOf(annotations: Annotations, inquiry: Inquiry): number {
  const given = annotation(annotations, 'weight');
  if (given === undefined || given.value === '') return 1;
  if (isWithin(given.value, 65535)) return Number(given.value);
  inquiry.problems.push(`${given.key} must be a whole number from 1 to 65535, not ${quoted(given.value)}`);
  return inquiry.registered()?.weight ?? 1;
}

function metaOf(annotations: Annotations, inquiry: Inquiry): Readonly<Record<string, string>> {
  const meta = new Map<string, string>();
  for (const prefix of prefixes.toReversed().map((each) => each + metaPrefix)) {
    for (const [key, value] of Object.entries(annotations).filter(([each]) => each.startsWith(prefix))) {
      const name = key.slice(prefix.length);
      const fits = name.length <= metaKeyCharsMax && value.length <= metaValueCharsMax;
      if (!fits) inquiry.problems.push(`${key} has more than ${metaValueCharsMax} characters`);
      const text = fits ? value : inquiry.registered()?.meta[name];
      if (typeof text === 'string') meta.set(name, text);
    }
  }
  if (meta.size > ownMetaPairsMax) inquiry.problems.push(`only ${ownMetaPairsMax} annotations of metadata are used`);
  return Object.fromEntries([...meta].slice(0, ownMetaPairsMax));
}

function isWithin(text: string, max: number): boolean {
  return /^\d{1,5}$/.test(text) && Number(text) >= 1 && Number(text) <= max;
}
