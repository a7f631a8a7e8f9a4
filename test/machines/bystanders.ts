// What a guest's other programs see, through each of the usual resolver libraries. The set-ups must change none of it.

import { join } from 'node:path';
import { execute } from '../harness/rollcall.ts';
import { type Guest, otherName } from './guest.ts';

const sources = join(import.meta.dirname, '../../test');
export const compilers = ['musl-gcc', 'go', 'javac'];

/** Puts the programs into the directory that a guest copies. */
export async function buildClients(directory: string): Promise<void> {
  const script = `musl-gcc -static -o musl '${sources}/dns/harness/look-up.c'
    CGO_ENABLED=0 go build -o go '${sources}/machines/clients/look-up.go'
    javac --release 17 -d . '${sources}/machines/clients/LookUp.java'`;
  const { code, stderr } = await execute('sh', ['-ec', `cd '${directory}'\n${script}`], { timeoutMs: 10 * 60_000 });
  if (code !== 0) throw new Error(stderr);
}

const java = 'java -XX:TieredStopAtLevel=1 -cp . LookUp';

/** The number of addresses that each library finds for a name. The program for musl only says `several` or `none`. */
export async function lookups(guest: Guest, name: string): Promise<string[]> {
  const script = `echo glibc $(getent ahostsv4 ${name} | grep -c STREAM)
    echo musl $(./musl ${name} | sed -E 's/.*: //; s/^[0-9.]+$/1/')
    echo Go $(./go ${name})
    echo c-ares $(LD_LIBRARY_PATH=/usr/lib/rollcall/lib $(find /usr/lib/rollcall -name node -type f) -e 'dns.resolve4("${name}", (_, all) => console.log(all?.length ?? 0))')
    ${java} ${name}`;
  return (await guest.shell(script)).split('\n');
}

export function foundByAll(count: number): string[] {
  return ['glibc', 'musl', 'Go', 'c-ares', 'Java', 'JNDI'].map((library) => `${library} ${count}`);
}

export interface View {
  readonly ownName: string;
  readonly ownNameInJava: string;
  readonly firstAddress: string;
  readonly otherName: readonly string[];
  readonly container?: string;
}

/** `engine`: one that has the image `box`. Containers add addresses, so only the first ones are compared. */
export async function viewOf(guest: Guest, engine?: string): Promise<View> {
  const inContainer = `busybox grep ^nameserver /etc/resolv.conf; busybox nslookup -type=a ${otherName}.`;
  return {
    ownName: await guest.shell(`hostname -i | cut -d' ' -f1; getent ahostsv4 $(hostname) | head -1`),
    ownNameInJava: await guest.shell(java),
    firstAddress: await guest.shell(`hostname -I | cut -d' ' -f1`),
    otherName: await lookups(guest, otherName),
    ...(engine && { container: await guest.shell(`${engine} run --rm localhost/box busybox sh -c '${inContainer}'`) }),
  };
}
