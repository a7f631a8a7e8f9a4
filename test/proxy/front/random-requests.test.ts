// Random requests through the proxy to a core node: each answer must be the model's, whether it
// comes from the cache, and whether the clients live in a namespace.

import assert from 'node:assert/strict';
import test from 'ava';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import { namespaceService } from '../../../proxy/front/namespace-service.ts';
import { createProxyMetrics } from '../../../proxy/proxy-metrics.ts';
import { createProxyService } from '../../../proxy/proxy-service.ts';
import fc from '../../harness/fast-check.ts';
import { TestNode } from '../../harness/test-node.ts';
import { KvModel } from '../../server/model/kv-model.ts';
import { type Operation, operation } from '../../server/model/operations.ts';
import { onModel, onSubject, type Subject } from '../../server/model/run-operation.ts';

for (const namespace of ['', 'apps/', '\u007f']) {
  test(`requests in the namespace "${namespace}" get the model's answers`, async (t) => {
    let cachedReads = 0;
    const property = fc.property(fc.array(operation, { maxLength: 40 }), async (steps) => {
      const node = await TestNode.open({});
      const metrics = createProxyMetrics(() => []);
      const proxied = createProxyService({
        name: 'proxy:1/a',
        upstream: node.service,
        clock: node.clock,
        random: seededRandom(1),
        log: silentLogger,
        metrics,
      });
      const subject: Subject = {
        service: namespaceService(proxied, namespace),
        answer: (call) => node.answer(call),
        revision: async () => node.revision,
      };
      const model = new KvModel();
      for (const step of steps) {
        if (step.kind === 'range') {
          // The second read puts the range into the cache.
          const { key, rangeEnd } = step.request;
          const whole: Operation = {
            kind: 'range',
            request: RangeRequest.create({ key, rangeEnd, serializable: true }),
          };
          for (let time = 0; time < 2; time++) await compare(subject, model, whole);
        }
        await compare(subject, model, step);
      }
      cachedReads += metrics.cachedReads.value;
      await node.stop();
    });
    await t.notThrowsAsync(fc.assert(property, { numRuns: 40 }));
    t.true(cachedReads > 0);
  });
}

async function compare(subject: Subject, model: KvModel, step: Operation): Promise<void> {
  assert.deepEqual(await onSubject(subject, step), onModel(model, step));
}
