// Consul's /v1/acl/…, and the tokens of the agent. While ACLs are off, all of them answer as a Consul without ACLs.

import type { RouterContext } from '@koa/router';
import { JsonFields } from '../../common/consul/json-fields.ts';
import type { BodyReader } from '../../common/port/gateway/request-body.ts';
import type { Handler, Routes } from '../../common/port/routes/routes.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { readLastUses } from '../../registry/acl/acl-reads.ts';
import { type AclList, aclLists, anonymousToken } from '../../registry/acl/acl-records.ts';
import { type AclTable, isExpired } from '../../registry/acl/acl-table.ts';
import type { HostAcls } from '../../registry/acl/host-acls.ts';
import { toRead, toWrite } from '../../registry/acl/rights.ts';
import { reads, writes } from '../../registry/acl/route-needs.ts';
import { quoted } from '../../registry/model/dns-label.ts';
import { tokenIn } from '../api/api-access.ts';
import { callerOf, unknownToken } from '../api/caller.ts';
import type { CatalogPolls } from '../api/catalog-routes.ts';
import { readJsonBody } from '../api/json-body.ts';
import { asked, clientSignal, setIndex } from '../api/kv-answers.ts';
import { noAcls } from '../api/not-offered.ts';
import { first, readQuery } from '../api/read-query.ts';
import { answerDone } from '../api/text-answers.ts';
import { Refusal } from '../refusal.ts';
import { named, singular } from './acl-bodies.ts';
import { AclChanges, type AclRequest, absent } from './acl-changes.ts';
import { expansionOf, policyShape, roleShape, type Shape, tokenShape } from './acl-shapes.ts';
import { AclStore } from './acl-store.ts';

/** Consul's agents need these for calls of their own. Ours have the credentials of the cluster for that. */
const idleTokens =
  /^(?:acl_)?(?:agent|agent_master|agent_recovery|replication|config_file_service_registration)(?:_token)?$/;

export interface AclRoutesOptions extends RoleEnvironment {
  readonly acls: HostAcls;
  readonly service: Service;
  readonly bodies: BodyReader;
  readonly polls: CatalogPolls;
  readonly node: string;
}

const toList = reads(() => [toRead('acl')]);
const toChange = writes(() => [toWrite('acl')]);

export function addAclRoutes(router: Routes, options: AclRoutesOptions): void {
  const { acls, bodies, clock, node, polls, service } = options;
  const store = new AclStore({ ...options, rules: acls.rules });
  const changes = new AclChanges(store, options);
  const answer =
    (handle: (context: RouterContext) => unknown): Handler =>
    async (context) => {
      if (acls.rules.mode === 'off') throw new Refusal(401, noAcls);
      const body = await handle(context);
      if (body === undefined) answerDone(context);
      else context.body = body;
    };
  const indexNow = (): number => acls.rules.table.revision || 1;
  const whileKnown = (context: RouterContext): Promise<void> => {
    const { index, waitMs } = readQuery(context.query);
    return polls.wait({ key: ':acl', waitMs, isKnown: () => indexNow() === index, signal: clientSignal(context) });
  };
  const read = (handle: (table: AclTable, context: RouterContext) => unknown): Handler =>
    answer(async (context) => {
      await whileKnown(context);
      const table = readQuery(context.query).consistency === 'stale' ? acls.rules.table : await store.current();
      setIndex(context, indexNow());
      return handle(table, context);
    });
  const change = (handle: (id: string, request: AclRequest) => unknown): Handler =>
    answer(async (context) =>
      handle(context.params.id ?? '', { body: await readJsonBody(bodies, context.req), caller: callerOf(context) }),
    );

  const listed = async (list: AclList, table: AclTable, { query }: RouterContext): Promise<readonly Shape[]> => {
    if (list === 'policies') return table.all(list).map((policy) => ({ ...policyShape(policy), Rules: undefined }));
    const has = (ids: readonly string[], wanted: string | undefined): boolean => !wanted || ids.includes(wanted);
    const [policy, role] = [first(query.policy), first(query.role)];
    if (list === 'roles')
      return table.all(list).flatMap((it) => (has(it.policies, policy) ? [roleShape(it, table)] : []));
    const uses = query.stale === undefined ? await asked(() => readLastUses(service)) : undefined;
    return table
      .all(list)
      .filter((it) => has(it.policies, policy) && has(it.roles, role) && has([], first(query.authmethod)))
      .filter((it) =>
        has(
          it.serviceIdentities.map(({ name }) => name.toLowerCase()),
          first(query.servicename)?.toLowerCase(),
        ),
      )
      .filter((it) => !isExpired(it, clock.wallMs()))
      .map((token) => ({ ...tokenShape(token, table), LastUsed: uses?.get(token.id) }));
  };

  // It needs no right, and no cluster.
  router.get(
    '/v1/acl/token/self',
    reads('per row'),
    answer(async (context) => {
      await whileKnown(context);
      const token = callerOf(context).holder?.token;
      const secret = tokenIn(context.req.headers);
      if (token === undefined || (token.id === anonymousToken.id && !secret)) throw new Refusal(403, unknownToken);
      setIndex(context, indexNow());
      return { ...tokenShape(token, acls.rules.table), ...(secret && { SecretID: secret }) };
    }),
  );
  for (const list of aclLists) {
    const path = `/v1/acl/${singular[list]}`;
    const shown = (table: AclTable, id: string, { query }: RouterContext): Shape => {
      const shape = changes.shapeOf(table, list, id);
      if (shape === undefined) throw absent(list);
      const token = list === 'tokens' && query.expanded !== undefined ? table.get(list, id) : undefined;
      return token === undefined ? shape : { ...shape, ...expansionOf(token, table), ResolvedByAgent: node };
    };
    router.get(
      `/v1/acl/${list}`,
      toList,
      read((table, context) => listed(list, table, context)),
    );
    if (list !== 'tokens') {
      router.get(
        `${path}/name/:name`,
        toList,
        read((table, context) => shown(table, named(table, list, context.params.name!)?.id ?? '', context)),
      );
    }
    router.get(
      `${path}/:id`,
      toList,
      read((table, context) => shown(table, context.params.id!, context)),
    );
    router.put(
      `${path}{/:id}`,
      toChange,
      change((id, request) => changes.put(list, id, request)),
    );
    router.delete(
      `${path}/:id`,
      toChange,
      change((id, request) => changes.remove(list, id, request)),
    );
  }
  router.put(
    '/v1/acl/token/:id/clone',
    toChange,
    change((id, request) => changes.clone(id, request)),
  );
  router.put(
    '/v1/acl/bootstrap',
    writes('nothing'),
    change((_, { body }) => changes.bootstrap(body)),
  );
  for (const list of ['auth-methods', 'binding-rules'])
    router.get(
      `/v1/acl/${list}`,
      toList,
      read(() => []),
    );
  router.get(
    '/v1/acl/replication',
    reads('nothing'),
    answer(() => ({ Enabled: false, Running: false })),
  );
  router.put(
    '/v1/agent/token/:id',
    writes(() => [toWrite('agent', node)]),
    change((name, { body, caller }) => {
      // Otherwise, everybody could choose the default token while the rules are only logged.
      if (!caller.may(toWrite('agent', node))) caller.permit(toWrite('agent', node), toWrite('acl'));
      const secret = JsonFields.read(body, (fields) => fields.text('Token'));
      if (name === 'default' || name === 'acl_token') acls.setDefault('default', secret);
      else if (name === 'dns') acls.setDefault('dns', secret);
      else if (idleTokens.test(name))
        options.log.info(`a client has set the token "${name}", which Rollcall does not need`);
      else throw new Refusal(404, `Token ${quoted(name)} is unknown`);
    }),
  );
}
