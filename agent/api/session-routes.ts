// Consul's sessions: /v1/session/….

import type { Context } from 'koa';
import type { Routes } from '../../common/port/routes/routes.ts';
import { toRead, toWrite } from '../../registry/acl/rights.ts';
import { reads, writes } from '../../registry/acl/route-needs.ts';
import type { Reading } from '../../registry/kv/kv-reads.ts';
import type { CheckStatus } from '../../registry/model/instance.ts';
import { sessionsPrefix } from '../../registry/model/key-kinds.ts';
import { nodeSessionsPrefix, sessionKey } from '../../registry/model/kv-layout.ts';
import type { Topic } from '../kv/kv-changes.ts';
import {
  boundChecks,
  consulSession,
  nodeCheck,
  readSettings,
  type Session,
  type SessionSettings,
} from '../kv/session.ts';
import type { Sessions } from '../kv/session-store.ts';
import { Refusal } from '../refusal.ts';
import { callerOf } from '../requests/caller.ts';
import { readJsonBody } from '../requests/json-body.ts';
import { answerJson, askedKv, type KvRoutesOptions, KvWaits, setIndex } from '../requests/kv-answers.ts';
import { readQuery } from '../requests/read-query.ts';

/** The checks to which sessions can be bound. */
export interface SessionChecks {
  readonly node: string;
  /** The name as the node has it, because clients may write it in other cases. */
  nodeNamed(name: string): Promise<string>;
  /** The checks of a node and its services, by id; undefined if there is no such node. */
  of(node: string): Promise<ReadonlyMap<string, CheckStatus> | undefined>;
}

export interface SessionRoutesOptions extends KvRoutesOptions {
  readonly checks: SessionChecks;
}

export function addSessionRoutes(router: Routes, { kv, polls, bodies, checks }: SessionRoutesOptions): void {
  const { sessions } = kv;
  const waits = new KvWaits(kv, polls);
  const list = async (context: Context, topic: Topic, read: (reading: Reading) => Promise<Sessions>): Promise<void> => {
    const modified = (found: Sessions): readonly number[] => found.sessions.map(({ createIndex }) => createIndex);
    const filtered = { ...topic, isFiltered: true };
    const { ageMs, answer, index } = await askedKv(kv.node, () => waits.answer(context, filtered, read, modified));
    setIndex(context, index, ageMs);
    await callerOf(context).whenKnown();
    const visible = callerOf(context).visible(context, answer.sessions, ({ node }) => toRead('session', node));
    answerJson(context, visible.map(consulSession));
  };
  const toChange = async (context: Context, id: string): Promise<Session | undefined> => {
    const [session] = (await askedKv(kv.node, () => sessions.get(id))).sessions;
    await callerOf(context).whenKnown();
    callerOf(context).permit(...(session === undefined ? [] : [toWrite('session', session.node)]));
    return session;
  };
  router.get('/v1/session/list', reads('per row'), (context) =>
    list(context, { key: sessionsPrefix, isTree: true }, (reading) => sessions.all(reading)),
  );
  router.get('/v1/session/node{/*name}', reads('per row'), async (context) => {
    const node = await checks.nodeNamed(nameIn(context, 'node name'));
    return list(context, { key: nodeSessionsPrefix(node), isTree: true }, (reading) => sessions.ofNode(node, reading));
  });
  router.get('/v1/session/info{/*name}', reads('per row'), (context) => {
    const id = nameIn(context, 'session');
    return list(context, { key: sessionKey(id), isTree: false }, (reading) => sessions.get(id, reading));
  });
  router.put('/v1/session/create', writes('per change'), async (context) => {
    readQuery(context.query);
    const read = readSettings(await readJsonBody(bodies, context.req), checks.node);
    if ('problem' in read) throw new Refusal(400, `request body: ${read.problem}`);
    const node = await checks.nodeNamed(read.settings.node);
    await callerOf(context).whenKnown();
    callerOf(context).permit(toWrite('session', node));
    const found = await checks.of(node);
    const problem = checkProblem(found, { ...read.settings, node });
    if (problem !== undefined) throw new Refusal(400, problem);
    const hasAgent = node === checks.node || found?.has(nodeCheck) === true;
    const settings: SessionSettings = { ...read.settings, node, ...(hasAgent ? {} : { isAgentless: true }) };
    answerJson(context, { ID: await askedKv(kv.node, () => sessions.create(settings)) });
  });
  router.put('/v1/session/renew{/*name}', writes('per change'), async (context) => {
    const id = nameIn(context, 'session');
    const session = await toChange(context, id);
    if (session === undefined || !(await isRenewed(session))) throw new Refusal(404, `Session id '${id}' not found`);
    answerJson(context, [consulSession(session)]);
  });
  const isRenewed = async (session: Session): Promise<boolean> => {
    // The agent of its node ends it when a check fails. If that agent is gone, so are the checks,
    // but a session without any stays for as long as its client renews it.
    const isBound = boundChecks(session).length > 0;
    if (!isBound || checkProblem(await checks.of(session.node), session) === undefined)
      return askedKv(kv.node, () => sessions.renew(session));
    await askedKv(kv.node, () => sessions.end(session));
    return false;
  };
  router.put('/v1/session/destroy{/*name}', writes('per change'), async (context) => {
    const id = nameIn(context, 'session');
    const session = await toChange(context, id);
    if (session !== undefined) await askedKv(kv.node, () => sessions.end(session));
    answerJson(context, true);
  });
}

/** Why the session cannot be: its node, or one of its checks. */
function checkProblem(
  found: ReadonlyMap<string, CheckStatus> | undefined,
  session: SessionSettings,
): string | undefined {
  if (found === undefined) return `Node: there is no node ${JSON.stringify(session.node)}`;
  for (const id of boundChecks(session)) {
    const status = found.get(id);
    if (status === undefined) return `Checks: the node has no check ${JSON.stringify(id)}`;
    if (status === 'critical') return `Checks: the check ${JSON.stringify(id)} is critical`;
  }
  return undefined;
}

function nameIn(context: Context, what: string): string {
  const name: string = context.params.name ?? '';
  if (name === '') throw new Refusal(400, `Missing ${what}`);
  return name;
}
