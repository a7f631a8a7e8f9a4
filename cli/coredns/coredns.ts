// `coredns add` and `coredns remove`: change the ConfigMap of the CoreDNS in a Kubernetes cluster.
// Its plugin `forward` takes no names, so the address of the Service is looked up here.

import { isIP } from 'node:net';
import * as v from 'valibot';
import type { OptionValues } from '../../common/config/option.ts';
import { ApiClient, KubernetesError } from '../../common/kubernetes/api-client.ts';
import { findAccess, kubernetesOptions } from '../../common/kubernetes/find-access.ts';
import * as field from '../../common/records/fields.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { expected } from '../../common/runtime/json-in.ts';
import { badArgs, ExitError, exitCodes } from '../exit-error.ts';
import { defineVerb, type Invocation, textFlag } from '../verb.ts';
import { importsCustomServers, withForwarding, withoutForwarding, zonesIn } from './corefile.ts';

/** Somebody else may change the ConfigMap between our read and our write. */
const attemptsMax = 5;
const customKey = 'rollcall.server';

const options = {
  'config-map': textFlag('kube-system/coredns', 'NAMESPACE/NAME', 'the ConfigMap with the Corefile'),
  ...kubernetesOptions,
} as const;

interface Place {
  readonly namespace: string;
  readonly name: string;
}

/** It is written back with all its other fields. */
const configMap = field.extensible({
  metadata: field.extensible({ namespace: v.string(), name: v.string(), resourceVersion: field.optionalString }),
  data: field.omittable(field.dictionary(v.string())),
});
type ConfigMap = field.Value<typeof configMap>;

/** Returns the new text of the file that we write. `others`: the other files that CoreDNS reads. */
type Edit = (text: string, others: readonly string[]) => string;

export const corednsAdd = defineVerb({
  name: 'coredns add',
  usage: '[flags] NAMESPACE/SERVICE',
  summary: 'makes the CoreDNS of a Kubernetes cluster forward the domain to a Service',
  details:
    'It adds a marked block to the Corefile, or updates it. If the Corefile imports custom/*.server, as on k3s and\n' +
    'AKS, the block goes into the ConfigMap NAME-custom instead.',
  options: {
    domain: {
      kind: 'list',
      default: 'rollcall.internal',
      placeholder: 'DOMAIN,…',
      section: 'Flags',
      help: 'the domains to forward',
    },
    ...options,
  },
  run(invocation) {
    const domains = invocation.values.domain.map((domain) => domain.toLowerCase().replace(/\.$/, ''));
    if (domains.length === 0 || !domains.every((domain) => /^[a-z0-9-]+(\.[a-z0-9-]+)*$/.test(domain)))
      throw badArgs('--domain: expected DNS names');
    return change(invocation, async (api, service) => {
      const { namespace, name } = placeOf('the Service', service);
      const found = await api.get(`/api/v1/namespaces/${namespace}/services/${name}`);
      const address = expected(v.object({ spec: v.object({ clusterIP: field.string }) }), found, 'a Service').spec
        .clusterIP;
      if (isIP(address) === 0) throw new Error(`the Service ${service} has no cluster IP`);
      return (text, others) => {
        // With two blocks for a zone, CoreDNS would not start any more.
        const zones = [withoutForwarding(text, service), ...others].flatMap(zonesIn);
        const taken = domains.find((domain) => zones.includes(domain));
        if (taken !== undefined) throw new Error(`it has another block for ${taken}; remove that one first`);
        return withForwarding(text, { service, domains, address });
      };
    });
  },
});

export const corednsRemove = defineVerb({
  name: 'coredns remove',
  usage: '[flags] NAMESPACE/SERVICE',
  summary: 'removes the block that "coredns add" has written for a Service',
  options,
  run: (invocation) => change(invocation, async (_, service) => (text) => withoutForwarding(text, service)),
});

async function change(
  { args, session, values }: Pick<Invocation, 'args' | 'session'> & { readonly values: OptionValues<typeof options> },
  prepare: (api: ApiClient, service: string) => Promise<Edit>,
): Promise<number> {
  const [service = '', ...more] = args;
  if (more.length > 0) throw badArgs('expected one argument, NAMESPACE/SERVICE');
  placeOf('the Service', service);
  const place = placeOf('--config-map', values.configMap);
  const api = new ApiClient(findAccess(values, session.env), session.clock);
  try {
    const edit = await prepare(api, service);
    for (let attempt = 1; ; attempt++) {
      try {
        session.out.write(`${await rewrite(api, place, edit)}\n`);
        return 0;
      } catch (error) {
        if (!hasStatus(error, 409) || attempt === attemptsMax) throw error;
      }
    }
  } catch (error) {
    throw new ExitError(exitCodes.error, `cannot change the configuration of CoreDNS: ${messageOf(error)}`);
  }
}

/** Resolves with a line about the result. */
async function rewrite(api: ApiClient, place: Place, edit: Edit): Promise<string> {
  const main = expected(configMap, await api.get(pathOf(place)), 'a ConfigMap');
  const corefile = main.data?.Corefile;
  if (corefile === undefined) throw new Error(`the ConfigMap ${place.namespace}/${place.name} has no Corefile`);
  const isCustom = importsCustomServers(corefile);
  const key = isCustom ? customKey : 'Corefile';
  const { data = {}, metadata } = isCustom ? await customOf(api, place) : main;
  const servers = Object.entries(data).filter(([file]) => file !== key && file.endsWith('.server'));
  const before = data[key] ?? '';
  const after = edit(before, isCustom ? [corefile, ...servers.map(([, text]) => text)] : []);
  const { name, namespace, resourceVersion } = metadata;
  if (after === before) return `${namespace}/${name}: unchanged`;
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace, resourceVersion } };
  await api.apply(pathOf(metadata), { ...object, data: { [key]: after } });
  return `${namespace}/${name}: changed ${key}`;
}

async function customOf(api: ApiClient, { name, namespace }: Place): Promise<ConfigMap> {
  const metadata = { name: `${name}-custom`, namespace };
  try {
    return expected(configMap, await api.get(pathOf(metadata)), 'a ConfigMap');
  } catch (error) {
    if (hasStatus(error, 404)) return { metadata };
    throw error;
  }
}

function pathOf({ name, namespace }: Place): string {
  return `/api/v1/namespaces/${namespace}/configmaps/${name}`;
}

function hasStatus(error: unknown, code: number): boolean {
  return error instanceof KubernetesError && error.status === code;
}

function placeOf(what: string, text: string): Place {
  const [, namespace, name] = /^([a-z0-9-]+)\/([a-z0-9][a-z0-9.-]*)$/.exec(text) ?? [];
  if (namespace === undefined || name === undefined) throw badArgs(`${what}: expected NAMESPACE/NAME`);
  return { namespace, name };
}
