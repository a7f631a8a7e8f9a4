// Consul's /v1/acl/…, and the tokens of the agent. While ACLs are off, all of them answer as a Consul without ACLs.

import type { RouterContext } from '@koa/router';
import { readLastUses } from '../../access/acl/acl-reads.ts';
import { anonymousToken } from '../../access/acl/acl-records.ts';
import type { AclTable } from '../../access/acl/acl-table.ts';
import type { HostAcls } from '../../access/acl/host-acls.ts';
import { toRead, toWrite } from '../../access/acl/rights.ts';
import { reads, writes } from '../../access/acl/route-needs.ts';
import { hiddenSecret, hiddenSecretText } from '../../common/consul/consul-api.ts';
import { JsonFields } from '../../common/consul/json-fields.ts';
import type { BodyReader } from '../../common/port/gateway/request-body.ts';
import { setJsonBody } from '../../common/port/routes/json-answer.ts';
import type { Handler, Routes } from '../../common/port/routes/routes.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { type AclList, aclLists } from '../../registry/records/access/acl-records.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { Refusal } from '../refusal.ts';
import { tokenIn } from '../requests/api-access.ts';
import { refuseOtherPlaces } from '../requests/api-guards.ts';
import { callerOf, unknownSecret } from '../requests/caller.ts';
import { clientText } from '../requests/client-text.ts';
import { readJsonBody } from '../requests/json-body.ts';
import { asked, setIndex } from '../requests/kv-answers.ts';
import type { CatalogPolls } from '../requests/long-polls.ts';
import { noAcls } from '../requests/not-offered.ts';
import type { KnownDatacenters } from '../requests/other-datacenters.ts';
import { first, type QueryFields, type ReadQuery, readQuery } from '../requests/read-query.ts';
import { clientOf, holdRequest } from '../requests/request-holder.ts';
import { answerDone } from '../requests/text-answers.ts';
import { singular } from './acl-bodies.ts';
import { AclChanges, type AclRequest, absent, pathNames } from './acl-changes.ts';
import {
  bindingShape,
  expansionOf,
  methodShape,
  policyShape,
  roleShape,
  type Shape,
  tokenShape,
} from './acl-shapes.ts';
import { AclStore } from './acl-store.ts';
import { Logins, type LoginsOptions } from './logins.ts';

/** Consul's agents need these for calls of their own. Ours have the credentials of the cluster for that. */
const idleTokens =
  /^(?:acl_)?(?:agent|agent_master|agent_recovery|replication|config_file_service_registration)(?:_token)?$/;

export interface AclRoutesOptions extends Omit<LoginsOptions, 'store'>, KnownDatacenters {
  readonly service: Service;
  readonly bodies: BodyReader;
  readonly polls: CatalogPolls;
  readonly node: string;
}

/** The name of a policy may have a slash, which Go's client encodes twice. */
const byName = { policies: '/name/*id', roles: '/name/:id', methods: '/:id' } as const;

/** Undefined for an empty answer. */
type Answer = object | boolean | undefined;

const toList = reads(() => [toRead('acl')]);
const toChange = writes(() => [toWrite('acl')]);

export function addAclRoutes(router: Routes, options: AclRoutesOptions): void {
  const { acls, bodies, node, polls, service } = options;
  const store = new AclStore({ ...options, rules: acls.rules });
  const changes = new AclChanges(store, acls, options);
  const logins = new Logins({ ...options, store });
  const answer =
    (handle: (context: RouterContext) => Answer | Promise<Answer>): Handler =>
    async (context) => {
      if (!acls.isOn) throw new Refusal(401, noAcls);
      const body = await handle(context);
      if (body === undefined) answerDone(context);
      else setJsonBody(context, body);
    };
  const indexNow = (): number => acls.rules.table.revision || 1;
  const whileKnown = (context: RouterContext): Promise<void> => {
    const { index, waitMs } = readQuery(context.query);
    return holdRequest(polls, context, { key: ':acl', waitMs, isKnown: () => indexNow() === index });
  };
  /** The host's own table, unless that may be too old for the client. */
  const tableFor = async (context: RouterContext, { ageMsMax }: Pick<ReadQuery, 'ageMsMax'>): Promise<AclTable> => {
    const { ageMs, isLive } = acls.rules;
    const isOwn = ageMsMax > 0 && ageMs <= ageMsMax;
    const table = isOwn ? acls.rules.table : await store.current();
    setIndex(context, indexNow(), isOwn ? ageMs : 0, isLive || !isOwn);
    return table;
  };
  const read = (handle: (table: AclTable, context: RouterContext) => unknown): Handler =>
    answer(async (context) => {
      await whileKnown(context);
      const query = readQuery(context.query);
      return handle(await tableFor(context, query.consistency === 'stale' ? query : { ageMsMax: 0 }), context);
    });
  const change = (handle: (id: string, request: AclRequest) => unknown): Handler =>
    answer(async (context) =>
      handle(context.params.id ?? '', {
        body: await readJsonBody(bodies, context.req),
        caller: callerOf(context),
        client: clientOf(context),
        secret: tokenIn(context.req.headers),
      }),
    );

  const listed = async (list: AclList, table: AclTable, { query }: RouterContext): Promise<readonly Shape[]> => {
    const uses = list === 'tokens' && query.stale === undefined ? await asked(() => readLastUses(service)) : undefined;
    return listShapes(list, { acls, query, table, uses });
  };

  // It needs no right, and no cluster.
  router.get(
    '/v1/acl/token/self',
    reads('per row'),
    answer(async (context) => {
      await whileKnown(context);
      const table = await tableFor(context, readQuery(context.query));
      const token = callerOf(context).holder?.token;
      const secret = tokenIn(context.req.headers);
      if (token === undefined || (token.id === anonymousToken.id && !secret))
        throw new Refusal(403, unknownSecret(secret));
      return { ...tokenShape(token, table), ...(secret && { SecretID: secret }) };
    }),
  );
  for (const list of aclLists) {
    const path = `/v1/acl/${singular[list].replace(' ', '-')}`;
    const shown = (table: AclTable, id: string, { query }: RouterContext): Shape => {
      const shape = changes.shapeOf(table, list, id);
      if (shape === undefined) throw absent(list);
      const isExpanded = list === 'tokens' && query.expanded !== undefined;
      const token = isExpanded ? (table.get(list, id) ?? acls.logins.get(id)) : undefined;
      return token === undefined ? shape : { ...shape, ...expansionOf(token, table), ResolvedByAgent: node };
    };
    router.get(
      `/v1/acl/${pathNames[list]}`,
      toList,
      read((table, context) => listed(list, table, context)),
    );
    if (list === 'policies' || list === 'roles' || list === 'methods') {
      router.get(
        path + byName[list],
        toList,
        read((table, context) =>
          shown(table, table.named(list, context.params.id!.replace(/%2f/i, '/'))?.id ?? '', context),
        ),
      );
    }
    if (list !== 'methods') {
      router.get(
        `${path}/:id`,
        toList,
        read((table, context) => shown(table, context.params.id!, context)),
      );
    }
    router.put(
      `${path}{/:id}`,
      toChange,
      change((id, request) => changes.put(list, id, request)),
    );
    router.delete(
      `${path}/:id`,
      toChange,
      change((id, request) => {
        const remove = (): Promise<true> => changes.remove(list, id, request);
        return list === 'tokens' ? logins.revoke(id, request.secret, remove) : remove();
      }),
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
    change((_, request) => changes.bootstrap(request)),
  );
  // The JWT is the credential, so this route alone is open to other machines without a token.
  router.post('/v1/acl/login', 'public', async (context, next) => {
    await acls.rules.firstAttempt;
    // After a 401, a client would do without a token for good.
    if (acls.rules.knowledge !== 'known')
      throw new Refusal(500, 'this host has not read the ACLs from its cluster yet');
    await refuseOtherPlaces(context, options);
    await answer(async () =>
      logins.logIn(await readJsonBody(bodies, context.req), clientText(context), clientOf(context)),
    )(context, next);
  });
  router.post(
    '/v1/acl/logout',
    writes('nothing'),
    answer((context) => logins.logOut(tokenIn(context.req.headers))),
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
      if (!caller.access.has(toWrite('agent', node))) caller.permit(toWrite('agent', node), toWrite('acl'));
      const secret = JsonFields.read(body, (fields) => fields.text('Token'));
      if (secret === hiddenSecret) throw new Refusal(400, `Token: ${hiddenSecretText}`);
      if (name === 'default' || name === 'acl_token') acls.setDefault('default', secret);
      else if (name === 'dns') acls.setDefault('dns', secret);
      else if (idleTokens.test(name))
        options.log.info(`a client has set the token "${name}", which Rollcall does not need`);
      else throw new Refusal(404, `Token ${quoted(name)} is unknown`);
    }),
  );
}

interface ListRequest {
  readonly table: AclTable;
  readonly acls: Pick<HostAcls, 'isOver' | 'logins'>;
  readonly query: QueryFields;
  /** By accessor: the day of a token's last use. */
  readonly uses: ReadonlyMap<string, string> | undefined;
}

/** The lists of Consul's ACL API, narrowed by their query parameters. */
function listShapes(list: AclList, { acls, query, table, uses }: ListRequest): readonly Shape[] {
  const has = (parameter: string, values: readonly (string | undefined)[]): boolean => {
    const wanted = first(query[parameter])?.toLowerCase();
    return !wanted || values.some((value) => value?.toLowerCase() === wanted);
  };
  switch (list) {
    case 'policies':
      return table.all(list).map((policy) => ({ ...policyShape(policy), Rules: undefined }));
    case 'roles':
      return table.all(list).flatMap((role) => (has('policy', role.policies) ? [roleShape(role, table)] : []));
    case 'methods':
      return table
        .all(list)
        .toSorted((a, b) => (a.name.toLowerCase() < b.name.toLowerCase() ? -1 : 1))
        .map((method) => ({ ...methodShape(method), Config: undefined }));
    case 'bindings':
      return table
        .all(list)
        .filter((rule) => has('authmethod', [table.get('methods', rule.method)?.name]))
        .map((rule) => bindingShape(rule, table))
        .filter((shape) => shape !== undefined);
    case 'tokens':
      return [...table.all(list), ...acls.logins.all().filter(({ id }) => table.get(list, id) === undefined)]
        .filter(
          (it) => has('policy', it.policies) && has('role', it.roles) && has('authmethod', [it.login?.methodName]),
        )
        .filter(
          (it) =>
            !acls.isOver(it) &&
            has(
              'servicename',
              it.serviceIdentities.map(({ name }) => name),
            ),
        )
        .map((token) => ({ ...tokenShape(token, table), LastUsed: uses?.get(token.id) }));
  }
}
