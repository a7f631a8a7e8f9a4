// The routes that read the registry of the whole cluster: Consul's catalog, health and status
// endpoints, with blocking queries.

import type { Context } from 'koa';
import { toRead } from '../../access/acl/rights.ts';
import { reads } from '../../access/acl/route-needs.ts';
import type { Filter } from '../../common/consul/filter-expression.ts';
import { setJsonBody } from '../../common/port/routes/json-answer.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { Catalog } from '../../registry/catalog/catalog.ts';
import { instanceKey, nodeKey, rollcallLayout } from '../../registry/records/layouts/key-layout.ts';
import { Refusal } from '../refusal.ts';
import { callerOf } from '../requests/caller.ts';
import { answerTo, type CatalogRead, catalogReads } from '../requests/catalog-reads.ts';
import { agentMember } from '../requests/consul-shapes.ts';
import { cacheHeaders } from '../requests/read-age.ts';
import { first, readFilter, readQuery } from '../requests/read-query.ts';
import { compressedOctetsMin } from './answer-cache.ts';

import { CatalogReplies, type CatalogRoutesOptions, type Reply } from './catalog-replies.ts';

export function addCatalogRoutes(router: Routes, options: CatalogRoutesOptions): void {
  const { datacenter, ownNode, registry } = options;
  const replies = new CatalogReplies(options);
  for (const read of catalogReads) {
    const handle = async (context: Context, name: string): Promise<void> => {
      const isNearAgent = context.query.near === '_agent';
      const query = readQuery(isNearAgent ? { ...context.query, near: ownNode() } : context.query);
      checkFilter(read, query.filter);
      const reply = await replies.to(context, { read, name, query });
      if (reply !== undefined) await send(context, reply);
    };
    if (read.named === undefined) {
      router.get(`/v1/${read.path}`, reads('per row'), (context) => handle(context, ''));
      continue;
    }
    router.get(`/v1/${read.path}`, reads('per row'), () => {
      throw new Refusal(400, `Missing ${read.named}`);
    });
    router.get(`/v1/${read.path}/*name`, reads('per row'), (context) => handle(context, context.params.name ?? ''));
  }
  router.get('/v1/catalog/datacenters', reads('nothing'), async (context) => {
    context.set(cacheHeaders(context, 0, true));
    setJsonBody(context, [datacenter, ...(await registry.otherDatacenters())]);
  });
  router.get('/v1/agent/members', reads('per row'), async (context) => {
    const accepts = readFilter(context.query.filter) ?? (() => true);
    // Refuses a filter that does not fit, even if there is no member.
    accepts(agentMember({ name: '', address: '' }, datacenter));
    const catalog = await registry.current('nodes');
    const withAgents = [...catalog.nodes()].filter(({ external }) => external === undefined);
    const all = [...withAgents, ...catalog.failed.nodes().map((node) => ({ ...node, isFailed: true as const }))];
    const visible = callerOf(context).visible(context, all, ({ name }) => toRead('node', name));
    // As in Consul, only servers are in the WAN pool.
    const members = first(context.query.wan) ? [] : visible.map((node) => agentMember(node, datacenter));
    setJsonBody(
      context,
      members.filter((member) => accepts(member)),
    );
  });
}

async function send(context: Context, { answer, headers, isFiltered }: Reply): Promise<void> {
  context.set(headers);
  context.vary('Accept-Encoding');
  if (isFiltered) callerOf(context).markFiltered(context);
  const isWorthIt = answer.plain.length >= compressedOctetsMin && context.get('Accept-Encoding') !== '';
  if (isWorthIt && context.acceptsEncodings('gzip', 'identity') === 'gzip') {
    context.set('Content-Encoding', 'gzip');
    context.body = await answer.compressed();
  } else {
    context.body = answer.plain;
  }
}

/** The node, the service and the instance have this name. As a state, it stands for all checks. */
const name = 'any';

function sampleCatalog(): Catalog {
  const layout = rollcallLayout();
  const catalog = new Catalog([layout]);
  const check = { id: name, status: 'passing', output: '' };
  const listening = { address: '127.0.0.1', port: 1, ports: [{ name, port: 1, isDefault: true }] };
  const entries = {
    [nodeKey(name)]: { name, address: '127.0.0.1', zone: name },
    [instanceKey(name, name)]: { ...listening, node: name, zone: name, tags: [name], checks: [check] },
  };
  const stored = Object.entries(entries).map(([key, value]) =>
    KeyValue.create({ key: Buffer.from(key), value: Buffer.from(JSON.stringify(value)), modRevision: 1 }),
  );
  catalog.load(layout, stored, 1);
  return catalog;
}

let catalog: Catalog | undefined;

/**
 * A catalog with one of everything. A filter that names a field which does not exist is refused with its help, because
 * an empty answer would hide the mistake until there is something to find. Throws a FilterProblem if the filter does
 * not fit the rows of this endpoint.
 */
function checkFilter(read: CatalogRead, filter: Filter | undefined): void {
  if (filter === undefined) return;
  catalog ??= sampleCatalog();
  answerTo(read, catalog, name, { ...readQuery({}), filter, datacenter: '' });
}
