import { type Command, runTool } from '../../common/host/run-tool.ts';
import { messageOf } from '../../common/runtime/error-text.ts';

export interface ListedTable {
  readonly chains: readonly string[];
  readonly sets: readonly string[];
  /** Their wording depends on the version of nft. */
  readonly rules: readonly string[];
  readonly isDormant: boolean;
}

/** Undefined if the kernel lacks the table, or the object in it. */
function askNft(...args: readonly string[]): Promise<string | undefined> {
  return runTool({ argv: ['nft', ...args] }).catch((error: unknown) =>
    messageOf(error).includes('No such file or directory') ? undefined : Promise.reject(error),
  );
}

/** Reads the text, because nft 1.0.6 has no JSON for a rule that updates a map. */
export async function listTable(table: string): Promise<ListedTable | undefined> {
  const text = await askNft('--terse', '--handle', 'list', 'table', table);
  if (text === undefined) return undefined;
  const all = (pattern: RegExp): string[] => Array.from(text.matchAll(pattern), ([, found]) => found!);
  return {
    chains: all(/^\tchain (\S+) \{/gm),
    sets: all(/^\tset (\S+) \{/gm),
    rules: all(/^\t\t(.*) # handle \d+$/gm),
    isDormant: /\tflags [a-z,]*dormant/.test(text),
  };
}

/** Changes nothing. Unlike a listing, it reads no elements of sets with any version of nft. */
export async function hasChain(table: string, chain: string): Promise<boolean> {
  return (await askNft('--check', `add rule ${table} ${chain} return`)) !== undefined;
}

/** A set with its elements, in the form of libnftables-json(5). Undefined if the kernel lacks it. */
export function listSet(table: string, name: string): Promise<string | undefined> {
  return askNft('--json', 'list', 'set', table, name);
}

/** The rules of all tables, without the elements of sets. */
export function listRuleset(): Promise<string> {
  return runTool({ argv: ['nft', '--terse', 'list', 'ruleset'] });
}

export function readNftVersion(): Promise<string> {
  return runTool({ argv: ['nft', '--version'] });
}

/** The kernel applies all of the script, or nothing. */
export function loadCommand(input: string): Command {
  return { argv: ['nft', '-f', '-'], input };
}

export async function loadScript(input: string): Promise<void> {
  await runTool(loadCommand(input));
}

/** Changes nothing. Rejects if nft or the kernel would refuse the script. */
export async function checkScript(input: string): Promise<void> {
  await runTool({ argv: ['nft', '--check', '-f', '-'], input });
}

/** Rejects unless this process may change the firewall. `who` begins the message. */
export async function checkPrivilege(who: string): Promise<void> {
  if (process.platform !== 'linux') throw new Error(`${who} needs Linux`);
  await askNft('--check', 'add table ip rollcall').catch((error: unknown) => {
    throw messageOf(error).includes('not permitted')
      ? new Error(`${who} needs CAP_NET_ADMIN; run it with sudo`)
      : error;
  });
}
