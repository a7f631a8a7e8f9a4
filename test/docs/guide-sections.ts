// The commands of the guides, which guides.long.test.ts runs, and those that it cannot run.

import { type Block, blocksByHeading } from './guide-blocks.ts';
import { read } from './project-files.ts';

/** With the reason. */
export const notRun = new Map([
  ['rollcall doctor', "it asks the system's resolver, which does not forward to this test"],
  ['rollcall resolver setup', "it changes the machine's resolver; test/machines runs it"],
]);

/** The page on etcd is a guide only from this heading on. */
const etcdGuide = "## A cluster with etcd's flags";
const guideOf = (page: string): string => read(`docs/${page}.md`).replace(new RegExp(`^.*(?=${etcdGuide})`, 's'), '');

/** By `PAGE: HEADING`. */
export const sections = new Map<string, Block[]>(
  ['operations', 'security', 'backup', 'recovery', 'etcd'].flatMap((page) =>
    [...blocksByHeading(guideOf(page))].map(([heading, blocks]) => [`${page}: ${heading}`, blocks] as const),
  ),
);
