// The parts of Kubernetes' objects that the sync uses. Pure. Only these are kept in memory, and a change
// of anything else is no change.

import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import { type StoredProtocol, storedProtocol } from '../../registry/records/instances/named-ports.ts';

/** A kind of object, and how to reduce one. */
export interface Resource<T> {
  /** Without the namespace: `/api/v1`. */
  readonly api: string;
  readonly plural: string;
  readonly labelSelector?: string;
  /** Objects of one group are looked up together. */
  groupOf(metadata: Metadata): string;
  /** Reads an object of the API, and returns its reduced form. */
  readonly schema: field.Field<T>;
}

export const metadataSchema = v.object({
  name: field.string,
  namespace: field.optionalString,
  resourceVersion: field.optionalString,
  labels: field.omittable(field.dictionary(v.string())),
  annotations: field.omittable(field.dictionary(v.string())),
});
export type Metadata = field.Value<typeof metadataSchema>;

export type Annotations = Readonly<Record<string, string>>;

export interface ServicePort extends StoredProtocol {
  /** Empty if the Service has only one port. */
  readonly name: string;
  readonly port: number;
  readonly nodePort: number | undefined;
}

export interface KubeService {
  readonly name: string;
  readonly namespace: string;
  readonly type: string;
  readonly annotations: Annotations;
  readonly ports: readonly ServicePort[];
  readonly externalIps: readonly string[];
  /** Addresses or host names. */
  readonly loadBalancers: readonly string[];
  readonly hasSelector: boolean;
  /** `IPv4` or `IPv6`. */
  readonly firstFamily: string | undefined;
}

/** The best comes first. */
export const readiness = ['ready', 'not ready', 'terminating'] as const;
export type Readiness = (typeof readiness)[number];

export interface Endpoint {
  readonly address: string;
  readonly readiness: Readiness;
  /** The kind and name of the object behind it, which is nearly always a pod. */
  readonly kind: string | undefined;
  readonly name: string | undefined;
  readonly node: string | undefined;
  readonly zone: string | undefined;
}

export interface Slice {
  /** `IPv4`, `IPv6` or `FQDN`. */
  readonly family: string;
  /** The ports of its endpoints, by the names of those of the Service. */
  readonly ports: readonly { readonly name: string; readonly port: number }[];
  readonly endpoints: readonly Endpoint[];
}

export interface KubeNode {
  readonly internal: readonly string[];
  readonly external: readonly string[];
  readonly zone: string | undefined;
}

const rawPortSchema = v.object({
  name: field.optionalString,
  port: field.optionalNumber,
  nodePort: field.optionalNumber,
  protocol: field.optionalString,
  appProtocol: field.optionalString,
});
type RawPort = field.Value<typeof rawPortSchema>;

const rawServiceSchema = v.object({
  metadata: metadataSchema,
  spec: field.omittable(
    v.object({
      type: field.optionalString,
      ports: field.omittable(v.array(rawPortSchema)),
      externalIPs: field.omittable(v.array(v.string())),
      selector: field.omittable(field.dictionary(v.unknown())),
      ipFamilies: field.omittable(v.array(v.string())),
    }),
  ),
  status: field.omittable(
    v.object({
      loadBalancer: field.omittable(
        v.object({
          ingress: field.omittable(v.array(v.object({ ip: field.optionalString, hostname: field.optionalString }))),
        }),
      ),
    }),
  ),
});

const rawEndpointSchema = v.object({
  addresses: v.array(v.string()),
  conditions: field.omittable(
    v.object({ ready: field.omittable(v.boolean()), terminating: field.omittable(v.boolean()) }),
  ),
  targetRef: field.omittable(v.object({ kind: field.optionalString, name: field.optionalString })),
  nodeName: field.optionalString,
  zone: field.optionalString,
});

const rawSliceSchema = v.object({
  addressType: v.string(),
  ports: field.omittable(v.array(rawPortSchema)),
  endpoints: field.omittable(v.array(rawEndpointSchema)),
});

const rawNodeSchema = v.object({
  metadata: metadataSchema,
  status: field.omittable(
    v.object({ addresses: field.omittable(v.array(v.object({ type: v.string(), address: v.string() }))) }),
  ),
});

const originPrefix = 'Kubernetes Service ';
const serviceLabel = 'kubernetes.io/service-name';

function originOf(namespace = '', name = ''): string {
  return `${originPrefix}${namespace}/${name}`;
}

export function namespaceOf(origin: string): string {
  return origin.slice(originPrefix.length, origin.indexOf('/'));
}

export const services: Resource<KubeService> = {
  api: '/api/v1',
  plural: 'services',
  groupOf: ({ name, namespace }) => originOf(namespace, name),
  schema: field.mapped(rawServiceSchema, ({ metadata, spec = {}, status }) => ({
    name: metadata.name,
    namespace: metadata.namespace ?? '',
    type: spec.type ?? 'ClusterIP',
    annotations: ownAnnotations(metadata),
    ports: (spec.ports ?? []).filter(isUsable).map((raw) => ({
      name: raw.name ?? '',
      port: raw.port,
      nodePort: raw.nodePort,
      ...storedProtocol(protocolOf(raw)),
    })),
    externalIps: spec.externalIPs ?? [],
    loadBalancers: (status?.loadBalancer?.ingress ?? []).flatMap(({ hostname, ip }) => ip || hostname || []),
    hasSelector: Object.keys(spec.selector ?? {}).length > 0,
    firstFamily: spec.ipFamilies?.[0],
  })),
};

export const slices: Resource<Slice> = {
  api: '/apis/discovery.k8s.io/v1',
  plural: 'endpointslices',
  labelSelector: serviceLabel,
  groupOf: ({ labels, namespace }) => originOf(namespace, labels?.[serviceLabel]),
  schema: field.mapped(
    rawSliceSchema,
    ({ addressType, endpoints, ports }): Slice => ({
      family: addressType,
      ports: (ports ?? []).filter(isUsable).map(({ name = '', port }) => ({ name, port })),
      // Further addresses of an endpoint have no meaning, and kube-proxy ignores them too.
      endpoints: (endpoints ?? []).map(({ addresses, conditions, nodeName, targetRef, zone }) => ({
        address: addresses[0] ?? '',
        readiness: conditions?.terminating ? 'terminating' : conditions?.ready === false ? 'not ready' : 'ready',
        kind: targetRef?.kind,
        name: targetRef?.name,
        node: nodeName,
        zone,
      })),
    }),
  ),
};

export const nodes: Resource<KubeNode> = {
  api: '/api/v1',
  plural: 'nodes',
  groupOf: ({ name }) => name,
  schema: field.mapped(rawNodeSchema, ({ metadata, status }) => {
    const ofType = (wanted: string): string[] =>
      (status?.addresses ?? []).flatMap(({ address, type }) => (type === wanted ? address : []));
    const zone = metadata.labels?.['topology.kubernetes.io/zone'];
    return { internal: ofType('InternalIP'), external: ofType('ExternalIP'), zone };
  }),
};

export const namespaces: Resource<Annotations> = {
  api: '/api/v1',
  plural: 'namespaces',
  groupOf: ({ name }) => name,
  schema: field.mapped(v.object({ metadata: metadataSchema }), ({ metadata }) => ownAnnotations(metadata)),
};

/** Other tools opt in with labels, so people write these too. */
function ownAnnotations({ annotations, labels }: Metadata): Annotations {
  const ofLabels = Object.entries(labels ?? {}).filter(([key]) => key === 'rollcall/sync');
  return Object.fromEntries(
    [...ofLabels, ...Object.entries(annotations ?? {})].filter(([key]) => isOwnAnnotation(key)),
  );
}

/** The registry would take SCTP for TCP. */
function isUsable(raw: RawPort): raw is RawPort & { readonly port: number } {
  return raw.protocol !== 'SCTP' && typeof raw.port === 'number';
}

/** `kubernetes.io/h2c` gives `h2c`. The transport TCP names no protocol. */
function protocolOf({ appProtocol = '', protocol }: RawPort): string | undefined {
  if (protocol === 'UDP') return 'udp';
  const name = appProtocol.replace(/^kubernetes\.io\//, '').toLowerCase();
  return /^[a-z][a-z0-9]{0,14}$/.test(name) && name !== 'udp' ? name : undefined;
}

export function isOwnAnnotation(key: string): boolean {
  return prefixes.some((prefix) => key.startsWith(prefix));
}

/** The first one that a Service has counts. */
export const prefixes = ['rollcall/', 'rollcall/service-', 'consul.hashicorp.com/service-'] as const;
