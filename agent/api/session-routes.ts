// Consul's sessions: /v1/session/….

import type { Context } from 'koa';
import { toRead, toWrite } from '../../access/acl/rights.ts';
import { reads, writes } from '../../access/acl/route-needs.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { ReadOptions } from '../../registry/kv/kv-reads.ts';
import {
  nodeSessionsPrefix,
  type SessionSettings,
  sessionKey,
  sessionRecords,
} from '../../registry/records/kv/kv-records.ts';
import type { Topic } from '../kv/kv-changes.ts';
import type { NodeStates } from '../kv/remote-sessions.ts';
import { boundChecks, checkProblem, consulSession, nodeCheck, readSettings, type Session } from '../kv/session.ts';
import type { Sessions } from '../kv/session-store.ts';
import { Refusal } from '../refusal.ts';
import { callerOf } from '../requests/caller.ts';
import { readJsonBody } from '../requests/json-body.ts';
import { answerJson, askedKv, clientSignal, type KvRoutesOptions, setIndex } from '../requests/kv-answers.ts';
import { KvWaits, ofSessions } from '../requests/kv-waits.ts';
import { readQuery } from '../requests/read-query.ts';
import { clientOf } from '../requests/request-holder.ts';

/** The checks to which sessions can be bound. */
export interface SessionChecks extends NodeStates {
  readonly node: string;
  /** This agent has a user or a certificate. */
  readonly isSecured: boolean;
  /** What the sessions of this node get; see `SessionSettings`. */
  readonly endsWithNodeMs: number | undefined;
  /** The name as the node has it, because clients may write it in other cases. */
  nodeNamed(name: string): Promise<string>;
}

export interface SessionRoutesOptions extends KvRoutesOptions {
  readonly checks: SessionChecks;
  /** Resolves with the reason why this host must create no session now. */
  readonly refusalOfSessions?: (() => Promise<string | undefined>) | undefined;
}

export function addSessionRoutes(router: Routes, options: SessionRoutesOptions): void {
  const { kv, polls, bodies, checks, refusalOfSessions } = options;
  const { sessions } = kv;
  const waits = new KvWaits(kv, polls);
  const list = async (
    context: Context,
    topic: Topic,
    read: (reading: ReadOptions) => Promise<Sessions>,
  ): Promise<void> => {
    const asked = { ...topic, isFiltered: true, read, ...ofSessions };
    const { ageMs, answer, index } = await askedKv(kv.node, () => waits.answer(context, asked));
    setIndex(context, index, ageMs);
    await callerOf(context).whenKnown();
    const visible = callerOf(context).visible(context, answer.sessions, ({ node }) => toRead('session', node));
    answerJson(context, visible.map(consulSession));
  };
  // Go's client renews no more after one failure that has taken half of the TTL.
  const patiently = <T>(context: Context, ask: () => Promise<T>): Promise<T> =>
    askedKv(kv.node, () => kv.guard.patiently(ask, clientSignal(context)));
  const toChange = async (context: Context, id: string): Promise<Session | undefined> => {
    const [session] = (await patiently(context, () => sessions.get(id))).sessions;
    await callerOf(context).whenKnown();
    callerOf(context).permit(...(session === undefined ? [] : [toWrite('session', session.node)]));
    return session;
  };
  // Only a current copy of the registry may refuse or end a session.
  const problemOf = async (session: SessionSettings): Promise<string | undefined> => {
    const problem = checkProblem(await checks.of(session.node), session);
    if (problem === undefined || session.node === checks.node) return problem;
    await checks.confirm();
    return checkProblem(await checks.of(session.node), session);
  };
  router.get('/v1/session/list', reads('per row'), (context) =>
    list(context, { key: sessionRecords.prefix, isTree: true }, (reading) => sessions.all(reading)),
  );
  router.get('/v1/session/node{/*name}', reads('per row'), async (context) => {
    const node = await checks.nodeNamed(nameIn(context, 'node name'));
    return list(context, { key: nodeSessionsPrefix(node), isTree: true }, (reading) => sessions.ofNode(node, reading));
  });
  router.get('/v1/session/info{/*name}', reads('per row'), (context) => {
    const id = nameIn(context, 'session').toLowerCase();
    return list(context, { key: sessionKey(id), isTree: false }, (reading) => sessions.get(id, reading));
  });
  router.put('/v1/session/create', writes('per change'), async (context) => {
    readQuery(context.query);
    const read = readSettings(await readJsonBody(bodies, context.req), checks.node);
    if ('problem' in read) throw new Refusal(400, `request body: ${read.problem}`);
    const node = await checks.nodeNamed(read.settings.node);
    await callerOf(context).whenKnown();
    callerOf(context).permit(toWrite('session', node));
    const refusal = refusalOfSessions && (await askedKv(kv.node, refusalOfSessions));
    if (refusal !== undefined) throw new Refusal(500, refusal);
    const problem = await problemOf({ ...read.settings, node });
    if (problem !== undefined) throw new Refusal(400, problem);
    // In a secured cluster, the agent of another node may lack the right to see its sessions.
    const needsJudge =
      checks.isSecured &&
      node !== checks.node &&
      read.settings.nodeChecks.length + read.settings.serviceChecks.length > 0;
    const hasAgent = node === checks.node || (await checks.of(node))?.has(nodeCheck) === true;
    const { endsWithNodeMs } = checks;
    const endsWithNode =
      endsWithNodeMs !== undefined && node === checks.node && read.settings.nodeChecks.includes(nodeCheck);
    const settings: SessionSettings = {
      ...read.settings,
      node,
      client: clientOf(context),
      ...((!hasAgent || needsJudge) && { isAgentless: true }),
      ...(hasAgent && needsJudge && { isOfOtherHost: true }),
      ...(endsWithNode && { endsWithNodeMs }),
    };
    answerJson(context, { ID: await askedKv(kv.node, () => sessions.create(settings)) });
  });
  router.put('/v1/session/renew{/*name}', writes('per change'), async (context) => {
    const id = nameIn(context, 'session').toLowerCase();
    const session = await toChange(context, id);
    if (session === undefined || !(await isRenewed(context, session)))
      throw new Refusal(404, `Session id '${id}' not found`);
    answerJson(context, [consulSession(session)]);
  });
  const isRenewed = async (context: Context, session: Session): Promise<boolean> => {
    // The agent of its node ends it when a check fails. If that agent is gone, so are the checks,
    // but a session without any stays for as long as its client renews it.
    const isBound = boundChecks(session).length > 0;
    if (!isBound || (await problemOf(session)) === undefined) return patiently(context, () => sessions.renew(session));
    await askedKv(kv.node, () => sessions.end(session));
    return false;
  };
  router.put('/v1/session/destroy{/*name}', writes('per change'), async (context) => {
    const id = nameIn(context, 'session').toLowerCase();
    const session = await toChange(context, id);
    if (session !== undefined) await askedKv(kv.node, () => sessions.end(session));
    answerJson(context, true);
  });
}

function nameIn(context: Context, what: string): string {
  const name: string = context.params.name ?? '';
  if (name === '') throw new Refusal(400, `Missing ${what}`);
  return name;
}
