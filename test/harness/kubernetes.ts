// A Kubernetes control plane without machines: the real API server and controller manager, which
// keep their objects in any etcd. Nothing schedules or runs the pods.

import { generateKeyPairSync } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { eventually, Hopeless } from './eventually.ts';
import { freePort } from './free-ports.ts';
import { missingTools } from './installed.ts';
import { execute, type Running, type Scope, spawnProgram, temporaryDirectory } from './rollcall.ts';

/** What the tests need; each controller costs start time. */
const controllers = [
  'serviceaccount',
  'statefulset',
  'daemonset',
  'disruption',
  'endpointslice',
  'job',
  'deployment',
  'replicaset',
];
const token = 'administrator';
const services = '10.96.0.0/16';
const kubectlTimeoutMs = 60_000;
/** It takes 6 s on an idle machine. */
const startTimeoutMs = 180_000;

export const missingKubernetes = missingTools('kube-apiserver', 'kube-controller-manager', 'kubectl');

export class Kubernetes {
  readonly #directory: string;
  readonly #port: number;
  readonly #config: string;
  #restart: () => Promise<void> = async () => {};
  /** The API server makes its own certificate. */
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 8, rejectUnauthorized: false });

  private constructor(directory: string, port: number) {
    this.#directory = directory;
    this.#port = port;
    const server = `https://127.0.0.1:${port}`;
    this.#config = this.#write('config.json', {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'test', cluster: { server, 'insecure-skip-tls-verify': true } }],
      users: [{ name: 'test', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    });
  }

  /** Starts the control plane on the etcd members at these URLs. */
  static async start(t: Scope, etcd: readonly string[]): Promise<Kubernetes> {
    const kubernetes = new Kubernetes(temporaryDirectory(t), await freePort());
    t.teardown(() => kubernetes.#agent.destroy());
    await kubernetes.#start(t, etcd);
    return kubernetes;
  }

  async #start(t: Scope, etcd: readonly string[]): Promise<void> {
    const { privateKey, publicKey } = generateKeyPairSync('rsa', {
      modulusLength: 2048,
      privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
      publicKeyEncoding: { type: 'spki', format: 'pem' },
    });
    const signingKey = this.#write('accounts.key', privateKey);
    const argv = [
      'kube-apiserver',
      `--etcd-servers=${etcd.join()}`,
      `--secure-port=${this.#port}`,
      '--bind-address=127.0.0.1',
      '--advertise-address=127.0.0.1',
      '--endpoint-reconciler-type=none',
      `--cert-dir=${this.#directory}`,
      `--service-cluster-ip-range=${services}`,
      '--service-account-issuer=https://kubernetes.default.svc',
      `--service-account-key-file=${this.#write('accounts.pub', publicKey)}`,
      `--service-account-signing-key-file=${signingKey}`,
      `--token-auth-file=${this.#write('tokens.csv', `${token},administrator,1,system:masters\n`)}`,
      '--authorization-mode=RBAC',
    ];
    let server: Running | undefined;
    this.#restart = async () => {
      await server?.end('SIGKILL');
      server = spawnProgram(t, argv);
      await eventually(
        () => `the API server is not ready:\n${server?.output()}`,
        async () => {
          if (server?.child.exitCode !== null) throw new Hopeless(`the API server has ended:\n${server?.output()}`);
          return (await this.read('/readyz')) === 'ok';
        },
        startTimeoutMs,
      );
    };
    await this.#restart();
    spawnProgram(t, [
      'kube-controller-manager',
      `--kubeconfig=${this.#config}`,
      '--leader-elect=false',
      '--secure-port=0',
      `--controllers=${controllers.map((name) => `${name}-controller`).join()}`,
      `--service-account-private-key-file=${signingKey}`,
    ]);
  }

  /** Kills the API server, and starts it again. */
  restartApiServer(): Promise<void> {
    return this.#restart();
  }

  /** A kubeconfig that verifies the API server, for the credentials in `user`. */
  kubeconfigOf(user: object): string {
    const cluster = { server: `https://127.0.0.1:${this.#port}`, 'certificate-authority': 'apiserver.crt' };
    return this.#write('user.json', {
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    });
  }

  /** Resolves with the object in the answer. A PATCH is a merge patch. */
  async send<T>(method: 'POST' | 'PATCH' | 'DELETE', path: string, object?: object): Promise<T> {
    return JSON.parse(await this.#request(method, path, JSON.stringify(object))) as T;
  }

  #write(name: string, content: string | object): string {
    const path = join(this.#directory, name);
    writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content), { mode: 0o600 });
    return path;
  }

  /** Runs kubectl. Throws if it fails, or if the API server warns of something. */
  async run(...args: readonly string[]): Promise<void> {
    const all = [`--kubeconfig=${this.#config}`, `--cache-dir=${join(this.#directory, 'cache')}`, ...args];
    const { code, stderr } = await execute('kubectl', all, { timeoutMs: kubectlTimeoutMs });
    if (code !== 0 || stderr !== '') throw new Error(`kubectl ${args.join(' ')}: ${code}\n${stderr}`);
  }

  /** Runs helm. Throws if it fails, or if the API server warns of something. */
  async helm(...args: readonly string[]): Promise<void> {
    const env = { HELM_CACHE_HOME: this.#directory, KUBECACHEDIR: join(this.#directory, 'cache') };
    const { code, stderr } = await execute('helm', [`--kubeconfig=${this.#config}`, ...args], { env });
    if (code !== 0 || stderr !== '') throw new Error(`helm ${args.join(' ')}: ${code}\n${stderr}`);
  }

  get port(): number {
    return this.#port;
  }

  /** The path of the administrator's kubeconfig. */
  get kubeconfig(): string {
    return this.#config;
  }

  /** That of the API server, with its CA. */
  get certificate(): string {
    return readFileSync(join(this.#directory, 'apiserver.crt'), 'utf8');
  }

  async tokenOf(namespace: string, account: string): Promise<string> {
    const path = `/api/v1/namespaces/${namespace}/serviceaccounts/${account}/token`;
    return (JSON.parse(await this.#request('POST', path, '{}')) as { status: { token: string } }).status.token;
  }

  async list<T>(path: string): Promise<readonly T[]> {
    return (JSON.parse(await this.read(path)) as { readonly items: readonly T[] }).items;
  }

  /** Creates an object below a path. */
  async create(path: string, object: object): Promise<void> {
    await this.#request('POST', path, JSON.stringify(object));
  }

  /** Much cheaper than kubectl. Throws unless the request succeeds. */
  read(path: string): Promise<string> {
    return this.#request('GET', path);
  }

  #request(method: string, path: string, body?: string): Promise<string> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { authorization: `Bearer ${token}`, 'content-type': type };
    return new Promise((resolve, reject) => {
      const sent = request({ port: this.#port, method, path, headers, agent: this.#agent }, (response) => {
        text(response).then((answer) => {
          if (response.statusCode! < 300) resolve(answer);
          else reject(new Error(`${method} ${path}: ${response.statusCode} ${answer}`));
        }, reject);
      });
      sent.on('error', reject).end(body);
    });
  }

  /** The names of the objects below a path, read in pages of `limit`. */
  async names(path: string, limit = 500): Promise<string[]> {
    const names: string[] = [];
    let next = '';
    do {
      const page = JSON.parse(await this.read(`${path}?limit=${limit}&continue=${next}`)) as Page;
      names.push(...page.items.map(({ metadata }) => metadata.name));
      next = page.metadata.continue ?? '';
    } while (next !== '');
    return names;
  }
}

interface Page {
  readonly metadata: { readonly continue?: string };
  readonly items: readonly { readonly metadata: { readonly name: string } }[];
}
