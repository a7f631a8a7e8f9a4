// The rows of docs/reference/clients.md for programs that know nothing of Rollcall. Each program takes the number of
// requests and their delay, and prints a line for each: the name of the instance, or `error: …`.

import { join } from 'node:path';
import { root } from '../docs/project-files.ts';

const programs = join(root, 'test/clients/programs');
const node = [process.execPath, join(import.meta.dirname, 'node-client.ts')];

export const getaddrinfoSource = join(programs, 'getaddrinfo.c');

/** `directory` has the builds of `getaddrinfoSource`, each under the name of its compiler. */
export function ordinaryClients(directory: string): Readonly<Record<string, readonly string[]>> {
  return {
    '`getaddrinfo` of glibc': [join(directory, 'gcc')],
    '`getaddrinfo` of musl': [join(directory, 'musl-gcc')],
    '`fetch` at a virtual name': [...node, 'virtual'],
    'a Python session at a virtual name': ['/usr/bin/python3', join(programs, 'session.py')],
    'a Consul library, with `?passing`': [...node, 'consul'],
  };
}
