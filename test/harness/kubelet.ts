// Stands in for kubelet, kube-proxy and the DNS of Kubernetes in one namespace: runs the pods that the API
// server has as processes on a LAN, with their commands, variables, Secrets and service accounts. It
// reports no status, restarts nothing, and enforces no NetworkPolicy.

import { chmodSync, chownSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { Container } from './container.ts';
import { eventually } from './eventually.ts';
import type { Kubernetes } from './kubernetes.ts';
import { Lan, type Machine } from './lan.ts';
import { nextEvent } from './next-event.ts';
import { type Output, type Running, type Scope, temporaryDirectory } from './rollcall.ts';
import type { Route } from './service-relay.ts';

/** The first address of the range for Services. The certificate of the API server has it. */
const apiAddress = '10.96.0.1';

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string; readonly scheme: string };
}

interface ContainerSpec {
  readonly command?: readonly string[];
  readonly args: readonly string[];
  readonly env?: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly fieldRef?: { readonly fieldPath: string } };
  }[];
  readonly ports?: readonly { readonly name: string; readonly containerPort: number }[];
  readonly volumeMounts?: readonly { readonly name: string; readonly mountPath: string }[];
  readonly securityContext: { readonly runAsUser?: number };
  readonly startupProbe: Probe;
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
}

interface Volume {
  readonly name: string;
  readonly secret?: { readonly secretName: string; readonly defaultMode: number };
  readonly projected?: object;
  readonly hostPath?: object;
}

export interface Pod {
  readonly metadata: { readonly name: string; readonly labels: Readonly<Record<string, string>> };
  readonly spec: {
    readonly hostname?: string;
    readonly subdomain?: string;
    readonly serviceAccountName: string;
    readonly securityContext: { readonly fsGroup?: number };
    readonly initContainers?: readonly ContainerSpec[];
    readonly containers: readonly [ContainerSpec];
    readonly volumes: readonly Volume[];
  };
}

interface Service {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly clusterIP: string;
    readonly selector: Readonly<Record<string, string>>;
    readonly ports: readonly {
      readonly protocol: Route['protocol'];
      readonly port: number;
      readonly targetPort: number | string;
      readonly nodePort?: number;
    }[];
  };
}

export class Kubelet {
  /** Node ports are open at this address. */
  static readonly nodeAddress = '10.244.0.1';
  readonly #scope: Scope;
  readonly #kubernetes: Kubernetes;
  readonly #namespace: string;
  readonly #nodeName: string;
  readonly #lan: Lan;
  readonly #containers = new Map<Pod, Container>();
  #machines = 0;

  constructor(t: Scope, kubernetes: Kubernetes, place: { readonly namespace: string; readonly nodeName: string }) {
    this.#scope = t;
    this.#kubernetes = kubernetes;
    this.#namespace = place.namespace;
    this.#nodeName = place.nodeName;
    this.#lan = new Lan(t);
  }

  /** It reaches the addresses of Services, but knows no names. */
  async machine(): Promise<Machine> {
    const machine = this.#lan.machine(`10.244.0.${++this.#machines}`);
    await machine.run(['ip', 'route', 'add', 'default', 'dev', 'eth0']);
    return machine;
  }

  /** Gives each pod an address, and the Services their routes. Call it first, and once. */
  async connect(pods: readonly Pod[]): Promise<void> {
    const relay = await this.machine();
    const hosts: Record<string, string> = {};
    for (const pod of pods) {
      const container = new Container(this.#scope, await this.machine());
      this.#containers.set(pod, container);
      const { hostname, subdomain } = pod.spec;
      if (subdomain !== undefined) hosts[`${hostname}.${subdomain}.${this.#namespace}.svc`] = container.machine.address;
    }
    const routes: Route[] = [{ protocol: 'TCP', host: apiAddress, port: 443, targets: [await this.#apiSocket()] }];
    const services = await this.#kubernetes.list<Service>(this.#path('services'));
    for (const { metadata, spec } of services.filter(({ spec }) => spec.clusterIP !== 'None')) {
      const [name, namespace] = [metadata.name, this.#namespace];
      for (const end of ['', `.${namespace}`, `.${namespace}.svc`, `.${namespace}.svc.cluster.local`])
        hosts[name + end] = spec.clusterIP;
      const chosen = pods.filter((pod) =>
        Object.entries(spec.selector).every(([k, v]) => pod.metadata.labels[k] === v),
      );
      for (const { nodePort, port, protocol, targetPort } of spec.ports) {
        const targets = chosen.map((pod) => ({ host: this.of(pod).machine.address, port: portOf(pod, targetPort) }));
        routes.push({ protocol, host: spec.clusterIP, port, targets });
        if (nodePort !== undefined) routes.push({ protocol, host: relay.address, port: nodePort, targets });
      }
    }
    for (const { host } of routes) await relay.run(['ip', 'address', 'add', `${host}/32`, 'dev', 'lo']);
    for (const container of this.#containers.values()) container.setHosts(hosts);
    const program = join(import.meta.dirname, 'service-relay.ts');
    await relay.start([process.execPath, program, JSON.stringify(routes)]).waitFor('ready');
  }

  of(pod: Pod): Container {
    return this.#containers.get(pod)!;
  }

  /** For the pod of a Job. */
  async run(pod: Pod): Promise<Output> {
    return this.of(pod).run(await this.#prepare(pod));
  }

  /** Resolves when all its probes pass. */
  async start(pod: Pod): Promise<Running> {
    const { machine } = this.of(pod);
    const running = this.of(pod).start(await this.#prepare(pod));
    const [{ startupProbe, livenessProbe, readinessProbe }] = pod.spec.containers;
    await running.waitFor('ready');
    for (const { httpGet } of [startupProbe, livenessProbe, readinessProbe]) {
      const url = `${httpGet.scheme}://${machine.address}:${portOf(pod, httpGet.port)}${httpGet.path}`;
      await eventually(
        () => `${url} of ${pod.metadata.name}:\n${running.output()}`,
        async () => (await machine.run(['curl', '--fail', '--insecure', '--noproxy', '*', url])).code === 0,
      );
    }
    return running;
  }

  /** Mounts its volumes, runs its init containers, and returns its command. */
  async #prepare(pod: Pod): Promise<string[]> {
    const container = this.of(pod);
    const { containers, initContainers = [], volumes } = pod.spec;
    const [main] = containers;
    for (const { name, mountPath } of main.volumeMounts ?? [])
      await this.#mount(pod, volumes.find((volume) => volume.name === name)!, mountPath);
    for (const { command = [], args, securityContext } of initContainers) {
      const { code, stderr } = await container.run([...command, ...args], securityContext.runAsUser);
      if (code !== 0) throw new Error(`an init container of ${pod.metadata.name}: ${stderr}`);
    }
    const fields: Readonly<Record<string, string>> = {
      'metadata.name': pod.metadata.name,
      'metadata.namespace': this.#namespace,
      'spec.nodeName': this.#nodeName,
      'status.hostIP': container.machine.address,
    };
    const env: Record<string, string> = { KUBERNETES_SERVICE_HOST: apiAddress, KUBERNETES_SERVICE_PORT: '443' };
    const expand = (text: string): string => text.replace(/\$\((\w+)\)/g, (whole, name: string) => env[name] ?? whole);
    for (const { name, value, valueFrom } of main.env ?? []) {
      const text = value === undefined ? fields[valueFrom?.fieldRef?.fieldPath ?? ''] : expand(value);
      if (text !== undefined) env[name] = text;
    }
    container.env = env;
    return ['rollcall', ...main.args.map(expand)];
  }

  async #mount(pod: Pod, { hostPath, projected, secret }: Volume, path: string): Promise<void> {
    const container = this.of(pod);
    const directory = container.directory(path);
    const own = (file: string, mode: number): void => {
      chownSync(file, 0, pod.spec.securityContext.fsGroup ?? 0);
      chmodSync(file, mode);
    };
    if (secret !== undefined) {
      const { data } = JSON.parse(await this.#kubernetes.read(this.#path(`secrets/${secret.secretName}`))) as {
        readonly data: Readonly<Record<string, string>>;
      };
      for (const [key, text] of Object.entries(data))
        own(container.write(join(path, key), Buffer.from(text, 'base64')), secret.defaultMode);
    } else if (projected !== undefined) {
      container.write(join(path, 'ca.crt'), this.#kubernetes.certificate);
      container.write(
        join(path, 'token'),
        await this.#kubernetes.tokenOf(this.#namespace, pod.spec.serviceAccountName),
      );
    } else if (hostPath === undefined) own(directory, 0o2775);
  }

  /** The API server listens on the loopback of the test, which a Unix socket leads to. */
  async #apiSocket(): Promise<{ readonly path: string }> {
    const path = join(temporaryDirectory(this.#scope), 'api');
    const server = createServer((client) => {
      const api = connect(this.#kubernetes.port, '127.0.0.1');
      client.on('error', () => api.destroy()).pipe(api);
      api.on('error', () => client.destroy()).pipe(client);
    });
    this.#scope.teardown(() => void server.close());
    await nextEvent(server.listen(path), 'listening');
    return { path };
  }

  #path(rest: string): string {
    return `/api/v1/namespaces/${this.#namespace}/${rest}`;
  }
}

function portOf({ spec }: Pod, port: number | string): number {
  return typeof port === 'number' ? port : spec.containers[0].ports!.find(({ name }) => name === port)!.containerPort;
}
