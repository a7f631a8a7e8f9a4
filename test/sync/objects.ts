// Objects of Kubernetes for tests, in the namespace `shop` unless they say otherwise.

import type { KubeObject } from './model-kubernetes.ts';

export const synced = { 'rollcall/sync': 'true' };

export function service(name: string, annotations: object = synced, spec = {}, rest = {}): KubeObject {
  const [own, namespace = 'shop'] = name.split('.');
  return {
    metadata: { name: own!, namespace, annotations },
    spec: { selector: { app: own }, ports: [{ name: 'http', port: 80 }], ...spec },
    ...rest,
  };
}

/** `10.0.0.1`, `10.0.0.1 unready` or `10.0.0.1 terminating`. The pod and its node have the last number. */
export function endpoint(text: string) {
  const [address = '', state] = text.split(' ');
  const number = /\w+$/.exec(address)![0];
  return {
    addresses: [address],
    conditions: { ready: state === undefined, terminating: state === 'terminating' },
    targetRef: { kind: 'Pod', name: `pod-${number}` },
    nodeName: `node-${number}`,
    zone: 'a',
  };
}

export function slice(name: string, endpoints: readonly string[], rest = {}, suffix = 'a'): KubeObject {
  const [own, namespace = 'shop'] = name.split('.');
  return {
    metadata: { name: `${own}-${suffix}`, namespace, labels: { 'kubernetes.io/service-name': own } },
    addressType: 'IPv4',
    ports: [{ name: 'http', port: 8080 }],
    endpoints: endpoints.map(endpoint),
    ...rest,
  };
}
