// A reader of the registry, put together as in the DNS responder and the proxy: catalog, feed,
// saved copy, confirmation of drains, and a candidate for the keeper.

import { gunzipSync, gzipSync } from 'node:zlib';
import { Catalog } from '../../../registry/catalog/catalog.ts';
import { CatalogFeed } from '../../../registry/catalog/catalog-feed.ts';
import { ReaderPresence } from '../../../registry/catalog/reader-presence.ts';
import { type CopyMedium, openRegistryCopy } from '../../../registry/catalog/registry-copy.ts';
import { createKeeper } from '../../../registry/create-keeper.ts';
import { rollcallLayout } from '../../../registry/model/key-layout.ts';
import { type Life, Machine } from './machine.ts';

const startMs = 1_500;
const staleForMs = 86_400_000;

const gzipAtOnce: Pick<CopyMedium, 'compress' | 'decompress'> = {
  async compress(texts) {
    let whole = '';
    for await (const text of texts) whole += text;
    return gzipSync(whole);
  },
  decompress: async (bytes) => gunzipSync(bytes),
};

export class SimReader extends Machine {
  /** That of the latest process. */
  catalog = new Catalog([rollcallLayout()]);
  /** That process has had time to read the registry, or its copy. */
  hasStarted = false;
  /** Called after every change of the catalog. */
  onChange: () => void = () => {};

  /** Whether the invariants may expect this reader to know the service. */
  follows(_service: string): boolean {
    return true;
  }

  protected async open(life: Life) {
    const catalog = new Catalog([rollcallLayout()]);
    this.catalog = catalog;
    this.hasStarted = false;
    const parts = { ...life, service: this.connect(life), name: this.name };
    const keeper = createKeeper(parts, this.probes(life));
    const presence = new ReaderPresence({ ...parts, ttlSeconds: 1, revision: () => catalog.revision });
    const values = { dataDir: '/data', staleFor: staleForMs, endpoints: this.endpoints, discoverySrv: '' };
    const copy = await openRegistryCopy({ ...parts, values }, { ...life.disk, ...gzipAtOnce });
    const feed = new CatalogFeed({
      ...parts,
      catalog,
      copy,
      keeper,
      presence,
      staleForMs,
      onChange: () => this.onChange(),
    });
    feed.start();
    keeper.start();
    presence.start();
    // In two steps, because a process that was paused finds all its timers due at once.
    life.clock.after(startMs, () =>
      life.clock.after(startMs, () => {
        this.hasStarted = true;
      }),
    );
    return async () => {
      await Promise.all([copy?.close(), keeper.close(), presence.close()]);
      feed.close();
    };
  }
}
