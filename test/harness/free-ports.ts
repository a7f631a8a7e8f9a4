// Ports for processes that need a fixed one and keep it over a restart. Test files run in processes
// side by side, and a port is free until its server has started, or while it restarts. So each
// process claims the ports that it gives out, until it ends.

import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer, type ListenOptions } from 'node:net';

const portMax = 65_535;
/**
 * Lower ports belong to well-known services and to most defaults of the product. Port 10,080 is
 * also the highest that browsers and `fetch` refuse (Fetch standard, "port blocking").
 */
const portMin = 10_081;
/** A smaller range is soon exhausted: the suite uses a few hundred ports at a time. */
const rangeMin = 2_000;

const [from, to] = ownRange();
/** What this process gave out, for systems on which it cannot claim. */
const given = new Set<number>();

/** A port of 127.0.0.1 that is free, and that no test gets until this process has ended. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(from, to);
    if (given.has(port) || !(await claim(port)) || !(await isFree(port))) continue;
    given.add(port);
    return port;
  }
}

export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await freePort());
  return ports;
}

/** Outside the range from which the system takes the ports of outgoing connections. */
function ownRange(): [from: number, to: number] {
  const [first, last] = outgoingPorts();
  if (first - portMin >= rangeMin) return [portMin, first];
  if (portMax - last >= rangeMin) return [last + 1, portMax];
  return [portMin, portMax];
}

function outgoingPorts(): [first: number, last: number] {
  try {
    const text = readFileSync('/proc/sys/net/ipv4/ip_local_port_range', 'utf8');
    return text.trim().split(/\s+/).map(Number) as [number, number];
  } catch {
    // macOS and Windows follow the IANA's range.
    return [49_152, portMax];
  }
}

/**
 * On Linux, an abstract socket is the claim: only one process of a network namespace can have the
 * name, and it goes with the process.
 */
async function claim(port: number): Promise<boolean> {
  return process.platform !== 'linux' || (await listen({ path: `\0rollcall-test-port-${port}` }, 'keep'));
}

function isFree(port: number): Promise<boolean> {
  return listen({ port, host: '127.0.0.1' }, 'close');
}

function listen(where: ListenOptions, then: 'keep' | 'close'): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().unref();
    server.once('error', () => resolve(false));
    server.listen(where, () => (then === 'keep' ? resolve(true) : server.close(() => resolve(true))));
  });
}
