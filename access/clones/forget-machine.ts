// Adapter for `node reset`: reduces the files that stay in a data directory to what is true of every copy of the
// machine. A registration of the agent's API stays only if it names no address, neither itself nor in a check.

import { chownSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { hostNetwork } from '../../common/host/host-network.ts';
import { attempt } from '../../common/runtime/attempt.ts';
import { DurableMap } from '../../common/runtime/disk/durable-map.ts';
import { realDisk } from '../../common/runtime/disk/real-disk.ts';
import { objectIn, parseJson } from '../../common/runtime/json-in.ts';
import type { Random } from '../../common/runtime/random.ts';
import { addressName, machineFile, type SavedMachine, savedMachineSchema } from './saved-machine.ts';

export const registrationsFile = 'registrations.log';

/** The other entries are states of this machine: maintenance, the results of checks, and tags from the catalog. */
const definitions = /^(?:service|check) /;
const everywhere = /^(?:127\.|0\.0\.0\.0$|::1?$|localhost$)/;

/** Resolves with the names of the registrations that it has removed: `service web-1`. */
export async function forgetMachine(directory: string, random: Random): Promise<readonly string[]> {
  const [machine, path] = [join(directory, machineFile), join(directory, registrationsFile)];
  const saved = attempt(() => parseJson(savedMachineSchema, readFileSync(machine, 'utf8')));
  if (saved !== undefined) {
    const { addresses, originals } = saved;
    writeFileSync(machine, `${JSON.stringify({ macs: [], addresses, originals } satisfies SavedMachine)}\n`);
  }
  if (!existsSync(path)) return [];
  const own = [...(saved?.addresses ?? []), ...(saved?.originals ?? []), ...hostNetwork.addresses(), hostname()];
  const { gid, uid } = statSync(path);
  const map = await DurableMap.open({ path, disk: realDisk, random });
  try {
    const personal = [...map.entries].flatMap(([key, text]) =>
      definitions.test(key) && isShared(text, own.map(addressName)) ? [] : key,
    );
    await Promise.all(personal.map((key) => map.set(key, undefined)));
    return personal.filter((key) => definitions.test(key));
  } finally {
    await map.close();
    // The map may have replaced the file.
    if (statSync(path).uid !== uid) chownSync(path, uid, gid);
  }
}

/** `own`: the addresses of the machine, as `addressName` has them. */
function isShared(text: string, own: readonly string[]): boolean {
  const { address, checks, meta: _meta, recovered, tagged_addresses, tags: _tags, ...rest } = objectIn(text) ?? {};
  // `rollcall run` registers again by itself, and a recovered service is only a guess.
  if (recovered !== undefined || text.includes('"id":"run:')) return false;
  const given = typeof address === 'string' && address !== '' ? [address] : [];
  // A check of the node has its target among its own fields.
  const words = JSON.stringify([checks ?? rest, tagged_addresses]).split('"');
  const hosts = words.flatMap((word) => URL.parse(word.includes('://') ? word : `tcp://${word}`) ?? []);
  const named = hosts.flatMap(({ hostname: host, port, protocol }) => {
    const bare = host.replace(/^\[|\]$/g, '');
    const isTarget = port !== '' || protocol !== 'tcp:';
    return isIP(bare) !== 0 || (isTarget && own.includes(addressName(bare))) ? bare : [];
  });
  return [...given, ...named].every((each) => everywhere.test(each));
}
