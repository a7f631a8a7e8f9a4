// docs/metrics.md is what a running core node and host register.

import test from 'ava';
import { metricsPage } from '../../deploy/reference.ts';
import { projectFiles, read } from './project-files.ts';

const page = read('docs/metrics.md');

test('the tables of metrics are what the roles register (npm run generate)', async (t) => {
  t.is(page, (await metricsPage()).text);
});

test('every metric that the source, a page or an alert names is in the tables', (t) => {
  const named = projectFiles
    .filter((path) => !path.startsWith('test/'))
    // Comments may have made-up examples.
    .flatMap(
      (path) =>
        read(path)
          .replace(/^ *(\/\/|\/?\*).*/gm, '')
          .match(/\brollcall_[a-z][a-z_]+/g) ?? [],
    );
  // A name may be only the beginning of one, or that of a histogram's series.
  const missing = named.filter((name) => !page.includes(`| \`${name.replace(/_(bucket|sum|count)$/, '')}`));

  t.true(named.length > 0);
  t.deepEqual(missing, [], 'a setting that adds metrics must be turned on in deploy/metrics-reference.ts');
});
