// Each section of the guides that has commands is followed by a test of guides.long.test.ts.

import test from 'ava';
import { blocksByHeading } from './guide-blocks.ts';
import { notRun, sections } from './guide-sections.ts';
import { projectFiles, read } from './project-files.ts';

test('every section with commands belongs to one test, and every exception is still in a guide', (t) => {
  const calls = read('test/docs/guides.long.test.ts').matchAll(/^guideTest\(.*?\{(.*?)\},\s+async/gms);
  const claimed = [...calls].flatMap(([, headings]) => [...headings!.matchAll(/: (['"])(.+?)\1/g)].map((it) => it[2]));
  const commands = [...sections.values()].flat(2).map(({ text }) => text);
  t.deepEqual(claimed.sort(), [...sections.keys()].sort());
  for (const text of notRun.keys()) t.true(commands.includes(text), text);
});

test('a test reads every guide', (t) => {
  const tests = projectFiles
    .filter((path) => /^test\/.*\.ts$/.test(path))
    .map((path) => read(path).replace(/^\/\/.*/gm, ''));
  const guides = projectFiles.flatMap((path) => /^docs\/(guides\/.*)\.md$/.exec(path)?.[1] ?? []);
  t.true(guides.length > 0);
  t.deepEqual(
    guides.filter((guide) => !tests.some((text) => text.includes(`${guide}'`) || text.includes(`${guide}.md'`))),
    [],
  );
});

test('code that the test would overlook is an error', (t) => {
  t.throws(() => blocksByHeading('# Title\n\n    rollcall get foo\n'), { message: /fenced block/ });
  t.throws(() => blocksByHeading('# Title\n\n```bash\nrollcall get foo\n```\n'), { message: /not "bash"/ });
});
