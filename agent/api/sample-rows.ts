// A catalog with one of everything. A filter that names a field which does not exist is refused
// with its help, because an empty answer would hide the mistake until there is something to find.

import type { Filter } from '../../common/consul/filter-expression.ts';
import { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { Catalog } from '../../registry/catalog/catalog.ts';
import { instanceKey, nodeKey, rollcallLayout } from '../../registry/model/key-layout.ts';
import { answerTo, type CatalogRead } from '../requests/catalog-reads.ts';
import { readQuery } from '../requests/read-query.ts';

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

/** Throws a FilterProblem if the filter does not fit the rows of this endpoint. */
export function checkFilter(read: CatalogRead, filter: Filter | undefined): void {
  if (filter === undefined) return;
  catalog ??= sampleCatalog();
  answerTo(read, catalog, name, { ...readQuery({}), filter, datacenter: '' });
}
