// Adapter: the API of a Docker or Podman engine on its Unix socket. Every response has a limit for
// its size and time, because the engine may be slow, broken, or not an engine at all.

import type { IncomingMessage } from 'node:http';
import { HttpError } from '../../common/http/http-error.ts';
import { type HttpResponse, sendRequest } from '../../common/http/send-request.ts';
import { processFile } from '../../common/linux/processes.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { jsonIn } from '../../common/runtime/json-in.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import type { Engine, EventStream } from './engine.ts';

/** For the headers of a response, and again for its body. */
const timeoutMs = 5000;
const listBytesMax = 8 * 1024 * 1024;
const containerBytesMax = 1024 * 1024;
const eventBytesMax = 256 * 1024;
/** Images and networks that are remembered. */
const rememberedMax = 1000;
/** Pause after each chunk of events, of at most 64 KiB, so that a flood of them costs little. */
const eventsPauseMs = 20;

const eventsPath = `/events?filters=${encodeURIComponent(JSON.stringify({ type: ['container', 'network'] }))}`;

interface Answer {
  readonly headers: IncomingMessage['headers'];
  readonly value: unknown;
}

export function engineAt(socketPath: string, clock: Clock): Engine {
  /** Resolves with the headers. Rejects on an error or after the timeout. */
  const get = (path: string, bodyMs: number): Promise<HttpResponse> =>
    sendRequest({
      url: new URL('http://docker'),
      target: path,
      place: { path: socketPath },
      timeoutMs,
      bodyMs,
      clock,
    }).catch((error: Error) => Promise.reject(explainConnectFailure(error)));
  /** The value is undefined if there is no such thing. */
  const ask = async (path: string, bytesMax: number): Promise<Answer> => {
    const response = await get(path, timeoutMs);
    const [{ headers, status }, body] = [response, await response.text(bytesMax)];
    if (status === 404 || saysGone(status, body)) return { headers, value: undefined };
    if (status !== 200) throw new HttpError(`status ${status}: ${body.slice(0, 200)}`, response);
    return { headers, value: JSON.parse(body) };
  };
  const remembered = new Map<string, Answer>();
  /** Images, the options of networks, and the engine's user never change. The value is undefined if a proxy of the socket refuses. */
  const askOnce = async (path: string): Promise<Answer> => {
    if (remembered.has(path)) return remembered.get(path)!;
    const answer = await ask(path, containerBytesMax).catch((error: unknown) => {
      if (error instanceof HttpError && error.status === 403) return { headers: {}, value: undefined };
      throw error;
    });
    if (remembered.size >= rememberedMax) remembered.clear();
    remembered.set(path, answer);
    return answer;
  };
  /** The major version in the last answer about a container; NaN for another engine. */
  let dockerVersion = Number.NaN;
  return {
    containers: async () => (await ask('/containers/json', listBytesMax)).value,
    async container(id) {
      const { headers, value } = await ask(`/containers/${encodeURIComponent(id)}/json`, containerBytesMax);
      const image = omitsImagePorts(headers) ? imageOf(value) : undefined;
      dockerVersion = Number(/^Docker\/(\d+)/.exec(String(headers.server))?.[1]);
      if (image === undefined) return value;
      return withImagePorts(value, (await askOnce(`/images/${encodeURIComponent(image)}/json`)).value);
    },
    network: async (id) => (await ask(`/networks/${encodeURIComponent(id)}`, listBytesMax)).value,
    filteredNetwork: async (id) =>
      dockerVersion >= 28 ? (await askOnce(`/networks/${encodeURIComponent(id)}`)).value : undefined,
    async isRootless() {
      // Podman has the field, and Docker the option.
      const { Rootless, SecurityOptions } = Object((await askOnce('/info')).value);
      return Rootless === true || [SecurityOptions].flat().includes('name=rootless');
    },
    async events(onEvent, onEnd) {
      const { body: response } = await get(eventsPath, Number.POSITIVE_INFINITY);
      if (response.statusCode !== 200) {
        response.destroy();
        throw new Error(`status ${response.statusCode} for the events`);
      }
      return follow(response, clock, { onEvent, onEnd });
    },
    runsContainer: async (pid, id) => processFile(pid, 'cgroup').includes(id) && id !== '',
  };
}

/** The installed agent does not run as root, and only root and one group may use these sockets. */
export function explainConnectFailure(error: NodeJS.ErrnoException): Error {
  if (error.code !== 'EACCES') return error;
  return new Error(
    `${error.message}: the user of the agent needs the group of this socket (docs/reference/containers.md)`,
  );
}

interface EventListeners {
  readonly onEvent: (event: unknown) => void;
  readonly onEnd: () => void;
}

/** Events are JSON, one a line. `onEvent` gets undefined for one that cannot be read. */
function follow(response: IncomingMessage, clock: Clock, { onEnd, onEvent }: EventListeners): EventStream {
  let rest = '';
  let skipping = false;
  const take = (line: string): void => {
    if (line.trim() !== '') onEvent(jsonIn(line));
  };
  response.setEncoding('utf8');
  response.on('data', (text: string) => {
    response.pause();
    clock.after(eventsPauseMs, () => response.resume());
    const lines = (rest + text).split('\n');
    rest = lines.pop()!;
    for (const line of lines) {
      if (!skipping) take(line);
      skipping = false;
    }
    if (rest.length <= eventBytesMax) return;
    if (!skipping) onEvent(undefined);
    skipping = true;
    rest = '';
  });
  response.on('error', () => {});
  response.on('close', onEnd);
  return { close: () => response.destroy() };
}

/** Podman answers 500, not 404, about a container that was removed during the request. */
function saysGone(status: number, body: string): boolean {
  return status === 500 && /"cause": *"no such container"/.test(body);
}

/** Before version 5.3, `ExposedPorts` of a container lacks the ports that its image exposes. */
function omitsImagePorts(headers: Readonly<Record<string, unknown>>): boolean {
  const [, major, minor] = /^(\d+)\.(\d+)/.exec(String(headers['libpod-api-version'])) ?? [];
  return major !== undefined && (Number(major) < 5 || (Number(major) === 5 && Number(minor) < 3));
}

/** The id of the container's image. */
function imageOf(container: unknown): string | undefined {
  const image = isMapping(container) ? container.Image : undefined;
  return typeof image === 'string' && /^sha256:[0-9a-f]+$/.test(image) ? image : undefined;
}

/** Adds the ports of the image to the response about a container. */
function withImagePorts(container: unknown, image: unknown): unknown {
  const exposed = isMapping(image) && isMapping(image.Config) ? image.Config.ExposedPorts : undefined;
  if (!isMapping(container) || !isMapping(container.Config) || !isMapping(exposed)) return container;
  const own = isMapping(container.Config.ExposedPorts) ? container.Config.ExposedPorts : {};
  return { ...container, Config: { ...container.Config, ExposedPorts: { ...exposed, ...own } } };
}
