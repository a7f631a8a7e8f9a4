// A container engine without containers: the part of Docker's API that the agent uses, on a Unix
// socket. Responses have the fields and forms of Docker's API documentation (v1.43).

import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type Server, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';

export interface FakeContainer {
  readonly name: string;
  readonly image?: string;
  readonly env?: readonly string[];
  readonly labels?: Readonly<Record<string, string>>;
  /** `80/tcp` -> `0.0.0.0:8080`; an empty text for a port that is only exposed. */
  readonly ports?: Readonly<Record<string, string>>;
  readonly networkMode?: string;
  readonly address?: string;
  readonly pid?: number;
  readonly isPaused?: boolean;
  readonly health?: { readonly status: string; readonly output?: string };
  /** Other fields of `State`. */
  readonly state?: Readonly<Record<string, unknown>>;
  /** Replaces `NetworkSettings.Networks`. */
  readonly networks?: Readonly<Record<string, object>>;
  /** Other fields of `HostConfig`. */
  readonly host?: Readonly<Record<string, unknown>>;
  /** The program and its arguments. */
  readonly command?: readonly string[];
  /** Replaces the response about this container; undefined for none at all. */
  readonly raw?: (response: ServerResponse) => void;
}

/** Ids have 64 hexadecimal digits. */
export function containerId(name: string): string {
  return Buffer.from(name).toString('hex').padEnd(64, '0').slice(0, 64);
}

/** All containers have the same image. */
const imageId = `sha256:${'a1'.repeat(32)}`;

export function inspectResponse(container: FakeContainer): Record<string, unknown> {
  const {
    address = '172.17.0.2',
    command: [Path, ...Args] = ['nginx'],
    env = [],
    health,
    image = 'nginx',
    labels = {},
    name,
    networkMode = 'bridge',
  } = container;
  const ports = Object.entries(container.ports ?? {});
  const binding = (place: string) => {
    const [, HostIp, HostPort] = /^(.*):(\d+)$/.exec(place) ?? [];
    return HostPort === undefined ? null : [{ HostIp, HostPort }];
  };
  const isHost = networkMode === 'host';
  return {
    Id: containerId(name),
    Name: `/${name}`,
    Image: imageId,
    Path,
    Args,
    State: {
      Status: container.isPaused ? 'paused' : 'running',
      Running: true,
      Paused: container.isPaused ?? false,
      Restarting: false,
      Pid: container.pid ?? 4_000_000,
      ...container.state,
      ...(health === undefined
        ? {}
        : { Health: { Status: health.status, FailingStreak: 0, Log: [{ ExitCode: 0, Output: health.output ?? '' }] } }),
    },
    Config: {
      Image: image,
      Env: env,
      Labels: labels,
      ExposedPorts: Object.fromEntries(ports.map(([port]) => [port, {}])),
    },
    HostConfig: { NetworkMode: networkMode, ...container.host },
    NetworkSettings: {
      Ports: isHost ? {} : Object.fromEntries(ports.map(([port, place]) => [port, binding(place)])),
      IPAddress: isHost ? '' : address,
      Networks: container.networks ?? { [networkMode]: { NetworkID: networkMode, IPAddress: isHost ? '' : address } },
    },
  };
}

export class FakeEngine {
  readonly path: string;
  readonly #containers = new Map<string, FakeContainer>();
  readonly #streams = new Set<ServerResponse>();
  #server: Server | undefined;
  /** Paths of all requests. */
  readonly requests: string[] = [];
  /** The response about the image; undefined for none. */
  image: ((response: ServerResponse) => void) | undefined;
  /** Podman's version, in a header of each response. */
  podmanVersion: string | undefined;
  dockerVersion = '24.0.9';
  /** Responses about networks, whose ids are their names here. */
  readonly networks = new Map<string, object>();
  /** The response to `/info`; undefined for none. */
  info: object | undefined;
  /** Replaces the list of containers. */
  list: ((response: ServerResponse) => void) | undefined;

  constructor(path: string) {
    this.path = path;
  }

  async start(): Promise<void> {
    const server = createServer((request, response) => {
      const pathname = new URL(request.url!, 'http://docker').pathname.replace(/^\/v1\.\d+/, '');
      this.requests.push(pathname);
      if (this.podmanVersion !== undefined) response.setHeader('libpod-api-version', this.podmanVersion);
      if (pathname === `/images/${encodeURIComponent(imageId)}/json` && this.image !== undefined) {
        return this.image(response);
      }
      response.setHeader('server', `Docker/${this.dockerVersion} (linux)`);
      const network = this.networks.get(pathname.replace('/networks/', ''));
      if (network !== undefined) return answer(response, 200, network);
      if (pathname === '/info' && this.info !== undefined) return answer(response, 200, this.info);
      if (pathname === '/events') {
        this.#streams.add(response.writeHead(200, { 'content-type': 'application/json' }));
        response.flushHeaders();
        response.on('close', () => this.#streams.delete(response));
        return;
      }
      if (pathname === '/containers/json') {
        if (this.list !== undefined) return this.list(response);
        return answer(
          response,
          200,
          [...this.#containers.values()].map(({ name }) => ({ Id: containerId(name), Names: [`/${name}`] })),
        );
      }
      const container = this.#containers.get(pathname.split('/')[2]!);
      if (container?.raw !== undefined) return container.raw(response);
      if (container === undefined) answer(response, 404, { message: 'No such container' });
      else answer(response, 200, inspectResponse(container));
    });
    this.#server = server;
    await new Promise<void>((resolve) => server.listen(this.path, resolve));
  }

  async stop(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    if (server === undefined) return;
    const closed = new Promise((resolve) => server.close(resolve));
    server.closeAllConnections();
    await closed;
  }

  get isFollowed(): boolean {
    return this.#streams.size > 0;
  }

  run(container: FakeContainer): void {
    this.set(container);
    this.emit(container.name, 'start');
  }

  /** Changes a container without an event. */
  set(container: FakeContainer): void {
    this.#containers.set(containerId(container.name), container);
  }

  die(name: string): void {
    this.forget(name);
    this.emit(name, 'die');
  }

  /** The container ends without an event. */
  forget(name: string): void {
    this.#containers.delete(containerId(name));
  }

  emit(name: string, Action: string): void {
    const id = containerId(name);
    this.send(
      `${JSON.stringify({ status: Action, id, Type: 'container', Action, Actor: { ID: id, Attributes: { name } }, scope: 'local', time: Math.floor(Date.now() / 1000), timeNano: Date.now() * 1e6 })}\n`,
    );
  }

  send(text: string): void {
    for (const stream of this.#streams) stream.write(text);
  }
}

function answer(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(`${JSON.stringify(body)}\n`);
}

export async function startFakeEngine(t: ExecutionContext): Promise<FakeEngine> {
  const directory = await mkdtemp(join(tmpdir(), 'rollcall-engine-'));
  const engine = new FakeEngine(join(directory, 'docker.sock'));
  await engine.start();
  t.teardown(async () => {
    await engine.stop();
    await rm(directory, { recursive: true, force: true });
  });
  return engine;
}
