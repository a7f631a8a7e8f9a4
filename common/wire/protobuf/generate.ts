// `npm run generate`: .proto files -> TypeScript. `--check` writes nothing and fails if a generated
// file is out of date; the tests make the same comparison with `generated()`.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateMessages, generateService } from './codec-generator.ts';
import { generateDescriptors } from './descriptor-generator.ts';
import { parseProto } from './proto-parser.ts';

const banner = 'Generated from the .proto files by `npm run generate`. Do not edit.';

/** Path (relative to the project root) and text of each generated file. */
export function generated(root: string): { path: string; text: string }[] {
  const read = (folder: string): { file: string; text: string }[] =>
    readdirSync(join(root, folder))
      .filter((file) => file.endsWith('.proto'))
      .sort()
      .map((file) => ({ file: `${folder}/${file}`, text: readFileSync(join(root, folder, file), 'utf8') }));
  const api = parseProto(read('common/wire/api/proto'));
  const served = parseProto([...read('common/wire/api/proto'), ...read('common/port/operations/proto')]);
  const commands = parseProto([...read('common/wire/api/proto'), ...read('server/commands/proto')]);
  const options = { common: '../../../', banner };
  return [
    { path: 'common/wire/api/generated/messages.ts', text: generateMessages(api, options) },
    {
      path: 'common/wire/api/generated/service.ts',
      text: generateService(api, { ...options, messages: './messages.ts' }),
    },
    { path: 'common/wire/api/generated/descriptors.ts', text: generateDescriptors(served, { banner }) },
    {
      path: 'proxy/xds/generated/messages.ts',
      text: generateMessages(parseProto(read('proxy/xds/proto')), { common: '../../../common/', banner }),
    },
    {
      path: 'server/commands/generated/commands.ts',
      text: generateMessages(commands, {
        common: '../../../common/',
        banner,
        ofPackage: 'commandpb',
        messages: '../../../common/wire/api/generated/messages.ts',
      }),
    },
  ];
}

if (import.meta.main) {
  const check = process.argv.includes('--check');
  let stale = 0;
  for (const { path, text } of generated(process.cwd())) {
    if (check && readFileSync(path, 'utf8') !== text) {
      console.error(`${path} is stale: run npm run generate`);
      stale++;
    } else if (!check) writeFileSync(path, text);
  }
  process.exitCode = stale > 0 ? 1 : 0;
}
