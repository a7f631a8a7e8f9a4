import { join } from 'node:path';
import { missingKubernetes } from '../harness/kubernetes.ts';
import { Lan, lanIsMissing } from '../harness/lan.ts';
import { testUnless } from '../harness/tools.ts';

testUnless(missingKubernetes ?? lanIsMissing)(
  'a sync follows the real API server into a secured cluster',
  async (t) => {
    t.timeout(600_000);
    const program = new Lan(t)
      .machine('172.16.39.1')
      .start([process.execPath, join(import.meta.dirname, 'real-cluster.ts')]);
    t.is((await program.ended).code, 0, program.output());
  },
);
