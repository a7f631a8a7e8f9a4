// The commands of the guides, which guides.long.test.ts runs, and those that it cannot run.

import { type Block, blocksByHeading } from './guide-blocks.ts';
import { read } from './project-files.ts';

/** With the reason. */
export const notRun = new Map([
  ['rollcall doctor', "it asks the system's resolver, which does not forward to this test"],
  ['rollcall resolver setup', "it changes the machine's resolver; test/machines runs it"],
  ['apt remove rollcall', 'it needs the package; test/machines runs it'],
  ['apt purge rollcall', 'it needs the package; test/machines runs it'],
]);

/** These pages of the reference have commands too. */
const references = ['security', 'joining', 'certificates', 'local-ports', 'backup', 'outages', 'etcd-cluster'].map(
  (page) => `reference/${page}`,
);
const guides = [
  ...['cluster', 'backup', 'images', 'uninstall'].map((page) => `guides/${page}`),
  ...['restore-keys', 'restore-cluster', 'replace-core-node', 'lost-majority', 'leaked-join-token']
    .concat('cloned-machine', 'restore-by-hand', 'replace-member-by-hand')
    .map((page) => `runbooks/${page}`),
];

function blocksOf(page: string): Map<string, Block[]> {
  return blocksByHeading(read(`docs/${page}.md`));
}

/** A guide by its page, and a section of the reference by `PAGE: HEADING`. */
export const sections = new Map<string, Block[]>([
  ...guides.map((page) => [page, [...blocksOf(page).values()].flat()] as const),
  ...references.flatMap((page) =>
    [...blocksOf(page)].map(([heading, blocks]) => [`${page}: ${heading}`, blocks] as const),
  ),
]);
