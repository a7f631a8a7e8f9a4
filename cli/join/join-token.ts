// `join-token`: creates, lists and revokes the tokens with which machines join. The cluster gets
// only the digest of a secret; the token itself is printed once.

import { digestOf } from '../../common/join/authority.ts';
import { formatToken, parseToken, secretDigest, tokenIdOf } from '../../common/join/join-token.ts';
import { newSecret } from '../../common/runtime/random.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import * as records from '../../registry/model/join-records.ts';
import { coresPrefix, hostsPrefix, tokensPrefix } from '../../registry/model/key-kinds.ts';
import { segmentProblem } from '../../registry/model/key-layout.ts';
import { syncNameProblem, syncNode } from '../../registry/model/sync-records.ts';
import { badArgs, ExitError, exitCodes, orExit } from '../exit-error.ts';
import { timeText } from '../format/wall-time.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, integerFlag, noOptions, textFlag } from '../verb.ts';
import { readAuthority, readRecord, readRecords } from './cluster-records.ts';

/** For so long, a machine with a dead token is told that it has expired or was revoked. */
const deadKeptMs = 7 * 86_400_000;
const tokensMax = 10_000;
const patternsMax = 100;

export const joinTokenCreate = defineVerb({
  name: 'join-token create',
  usage: '[flags]',
  summary: 'prints a token with which hosts, or core nodes, can join the cluster',
  details:
    'Give it to "rollcall host --join" or "rollcall server --join". A machine needs it only for its first start.\n' +
    'A token for core nodes gives full control of the cluster. A sync needs its token at every start.',
  options: {
    core: flag('the token is for core nodes, and for hosts on them'),
    sync: textFlag('', 'NAME', 'the token is only for the sync with this --cluster-name'),
    services: {
      kind: 'list',
      default: undefined,
      defaultText: '*',
      repeatable: true,
      placeholder: 'NAME,…',
      section: 'Flags',
      help: 'services that its hosts may register; * stands for any text',
    },
    kv: flag("let its hosts use Consul's key-value store, with its locks and sessions"),
    acl: flag('let its hosts change the ACLs'),
    queries: flag('let its hosts, or its sync, change prepared queries'),
    ttl: { kind: 'duration', default: '24h', section: 'Flags', help: 'how long the token is valid; 0 means for good' },
    uses: { ...integerFlag('how many machines may join with it; 0 means any number'), min: 0, max: 1_000 },
  },
  async run({ args, given, session, values: { acl, core, kv, queries, services = ['*'], sync: name, ttl, uses } }) {
    if (args.length > 0) throw badArgs('join-token create takes no arguments');
    if (ttl < 0) throw badArgs('--ttl: must not be negative');
    const sync = given.has('sync') ? syncNameOf(name) : undefined;
    if (sync !== undefined && (core || kv)) throw badArgs('--sync: does not go with --core or --kv');
    if (sync !== undefined && acl) throw badArgs('--acl: a sync may not change the ACLs');
    const patterns = patternsOf(services);
    const authority = await readAuthority(session);
    const endpoints = await joinedEndpoints(session);
    await dropDeadTokens(session);
    const [kind, secret, nowMs] = [core ? 'core' : 'host', newSecret(session.random), session.clock.wallMs()] as const;
    await write(session, tokenIdOf(secret), {
      kind,
      sync,
      digest: secretDigest(secret),
      services: patterns,
      kv,
      acl,
      queries,
      createdMs: nowMs,
      ...(ttl === 0 ? {} : { expiresMs: nowMs + ttl }),
      ...(uses === 0 ? {} : { usesMax: uses }),
    });
    // Every core node can prove the oldest CA that is still accepted.
    const digest = digestOf(authority.lineage[authority.trusted - 1]!);
    const token = { kind, sync, cluster: authority.cluster, authority: digest, secret, endpoints };
    session.out.write(`${formatToken(token)}\n`);
    return 0;
  },
});

export const joinTokenList = defineVerb({
  name: 'join-token list',
  usage: '[flags]',
  summary: 'lists the join tokens, without their secrets',
  options: noOptions,
  async run({ args, session }) {
    if (args.length > 0) throw badArgs('join-token list takes no arguments');
    await readAuthority(session);
    const hosts = new Map<string, number>();
    for (const { tokenId } of (await readRecords<records.HostRecord>(session, hostsPrefix)).values()) {
      hosts.set(tokenId, (hosts.get(tokenId) ?? 0) + 1);
    }
    const tokens = [...(await readRecords<records.TokenRecord>(session, tokensPrefix))]
      .sort(([, a], [, b]) => a.createdMs - b.createdMs)
      .map(([id, token]) => {
        const { kind, kv, services, sync, expiresMs: expires, usedBy = [], usesMax } = token;
        const state = records.tokenState(token, session.clock.wallMs());
        return {
          id,
          kind: sync === undefined ? kind : `sync-${sync}`,
          state,
          expires,
          usesLeft: usesMax && usesMax - usedBy.length,
          hosts: hosts.get(id) ?? 0,
          kv,
          acl: token.acl === true,
          queries: token.queries === true,
          services,
        };
      });
    printService(session, {
      header: ['ID', 'KIND', 'STATE', 'EXPIRES', 'USES-LEFT', 'HOSTS', 'KV', 'SERVICES', 'ACL', 'QUERIES'],
      rows: tokens.map(({ id, kind, state, expires, usesLeft, hosts: count, kv, services, acl, queries }) => [
        id,
        kind,
        state,
        expires === undefined ? 'never' : timeText(expires),
        String(usesLeft ?? '-'),
        String(count),
        kv ? 'yes' : 'no',
        services.join() || '-',
        acl ? 'yes' : 'no',
        queries ? 'yes' : 'no',
      ]),
      json: tokens,
    });
    return 0;
  },
});

export const joinTokenRevoke = defineVerb({
  name: 'join-token revoke',
  usage: 'ID | TOKEN',
  summary: 'makes a join token invalid',
  details: 'Machines that have joined with it stay. "rollcall node forget" removes a host. A sync loses its access.',
  options: noOptions,
  async run({ args: [given = '', ...more], session }) {
    if (given === '' || more.length > 0) throw badArgs('join-token revoke needs one argument, the id or the token');
    const parsed = /^[0-9a-f]{12}$/.test(given) ? undefined : parseToken(given);
    if (parsed !== undefined && 'problem' in parsed)
      throw badArgs(`expected an id of "join-token list"; the token ${parsed.problem}`);
    const id = parsed === undefined ? given : tokenIdOf(parsed.secret);
    const token = await readRecord<records.TokenRecord>(session, records.tokenRecordKey(id));
    if (token === undefined) throw new ExitError(exitCodes.error, `the cluster has no token ${id}`);
    await write(session, id, { revokedMs: session.clock.wallMs(), ...token });
    if (token.sync !== undefined) await endSyncAccess(session, syncNode(token.sync), id);
    session.out.write(`revoked ${id}\n`);
    return 0;
  },
});

/** The key of a sync follows from its token. Its instances stay for a successor with a new one. */
async function endSyncAccess(session: Session, node: string, tokenId: string): Promise<void> {
  const key = records.hostRecordKey(node);
  if ((await readRecord<records.HostRecord>(session, key))?.tokenId !== tokenId) return;
  await orExit(session.client.deleteRange(m.DeleteRangeRequest.create({ key: Buffer.from(key) }), session.call()));
}

export function syncNameOf(name: string): string {
  const problem = syncNameProblem('--sync', name);
  if (problem !== undefined) throw badArgs(problem);
  return name;
}

/** Keys have a dash where a name has a slash. */
function patternsOf(services: readonly string[]): string[] {
  const patterns = services.map((name) => name.replaceAll('/', '-'));
  const problem = patterns.map((pattern) => segmentProblem('service', pattern)).find((text) => text !== undefined);
  if (problem !== undefined) throw badArgs(`--services: ${problem}`);
  if (patterns.length > patternsMax)
    throw badArgs(`--services: more than ${patternsMax} names; use * to cover several`);
  return patterns;
}

async function joinedEndpoints(session: Session): Promise<string[]> {
  const { members } = await orExit(session.client.memberList(m.MemberListRequest.create(), session.call()));
  const cores = await readRecords<records.CoreRecord>(session, coresPrefix);
  const endpoints = records.joinedEndpoints(members, (id) =>
    [...cores.values()].some(({ memberId }) => memberId === id.toString(16)),
  );
  if (endpoints.length === 0) throw new ExitError(exitCodes.error, 'the first core node is still starting; try again');
  return endpoints;
}

async function dropDeadTokens(session: Session): Promise<void> {
  const tokens = await readRecords<records.TokenRecord>(session, tokensPrefix);
  for (const [id, { expiresMs, revokedMs }] of tokens) {
    if ((revokedMs ?? expiresMs ?? Number.POSITIVE_INFINITY) > session.clock.wallMs() - deadKeptMs) continue;
    const request = m.DeleteRangeRequest.create({ key: Buffer.from(records.tokenRecordKey(id)) });
    await orExit(session.client.deleteRange(request, session.call()));
    tokens.delete(id);
  }
  if (tokens.size >= tokensMax)
    throw new ExitError(exitCodes.error, `the cluster has ${tokensMax} tokens; use one for several machines`);
}

async function write(session: Session, id: string, token: records.TokenRecord): Promise<void> {
  const [key, value] = [Buffer.from(records.tokenRecordKey(id)), Buffer.from(JSON.stringify(token))];
  await orExit(session.client.put(m.PutRequest.create({ key, value }), session.call()));
}
