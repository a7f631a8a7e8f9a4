// `txn`: reads compares, then requests for success, then requests for failure; an empty line ends
// each block.

import { type LoadedOptions, loadOptions } from '../../common/config/load-options.ts';
import type { OptionTable } from '../../common/config/option.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { RequestOp, TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { argify } from '../etcd/argify.ts';
import { txnKeepingLocks } from '../etcd/entry-puts.ts';
import { parseCompare } from '../etcd/txn-compare.ts';
import { badArgs, ExitError, exitCodes, orExit } from '../exit-error.ts';
import { createLineReader, type LineReader } from '../terminal/line-reader.ts';
import { defineVerb } from '../verb.ts';
import { delOptions, delRequest } from './del.ts';
import { getOptions, getRequest } from './get.ts';
import { putOptions, putRequest } from './put.ts';

/** Parses one `put`, `get` or `del` line. */
export function parseRequest(line: string): RequestOp {
  const words = argify(line);
  const [verb, ...argv] = words;
  if (words.length < 2) {
    throw new ExitError(exitCodes.invalidInput, `invalid txn compare request: ${line}`);
  }
  switch (verb) {
    case 'put': {
      const { positionals, values } = parseWords(putOptions, argv, line);
      return RequestOp.create({ requestPut: putRequest(positionals, values, undefined) });
    }
    case 'get': {
      const { positionals, values } = parseWords(getOptions, argv, line);
      return RequestOp.create({ requestRange: getRequest(positionals, values) });
    }
    case 'del': {
      const { positionals, values } = parseWords(delOptions, argv, line);
      return RequestOp.create({ requestDeleteRange: delRequest(positionals, values) });
    }
    default:
      throw new ExitError(exitCodes.invalidInput, `invalid txn request: ${line}`);
  }
}

function parseWords<const T extends OptionTable>(table: T, argv: readonly string[], line: string): LoadedOptions<T> {
  try {
    return loadOptions(table, { argv, env: {}, prefixes: [], positionals: 'mixed' });
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    throw new ExitError(exitCodes.invalidInput, `invalid txn request: ${line} (${error.message})`);
  }
}

async function readBlock<T>(lines: LineReader, parse: (line: string) => T): Promise<T[]> {
  const parsed: T[] = [];
  for (;;) {
    const line = await lines.next();
    if (line === undefined) throw new ExitError(exitCodes.invalidInput, 'EOF');
    if (line.trim() === '') return parsed;
    parsed.push(parse(line.trim()));
  }
}

export const txn = defineVerb({
  name: 'txn',
  usage: '[flags]   (reads compares, success requests and failure requests from standard input)',
  summary: 'executes requests in one transaction',
  details: [
    'Reads three blocks of lines, each ended by an empty line: the compares, the requests to execute if all compares are true,',
    'and the requests to execute otherwise.',
    '',
    '  value("KEY") = "TEXT"       also !=, < and >; version, create, mod (numbers), lease (hexadecimal)',
    "  put KEY VALUE, get KEY, del KEY, with the flags of those verbs; words in double quotes have Go's escapes",
  ].join('\n'),
  options: {
    interactive: { kind: 'boolean', default: false, short: 'i', section: 'Flags', help: 'print prompts' },
  },
  async run({ args, values, session }) {
    if (args.length > 0) throw badArgs('txn command does not accept argument');
    const prompt = (text: string): void => {
      if (values.interactive) session.out.write(`${text}\n`);
    };
    const lines = createLineReader(session.input);
    prompt('compares:');
    const compare = await readBlock(lines, parseCompare);
    prompt('success requests (get, put, del):');
    const success = await readBlock(lines, parseRequest);
    prompt('failure requests (get, put, del):');
    const failure = await readBlock(lines, parseRequest);
    const request = TxnRequest.create({ compare, success, failure });
    session.printer.txn(await orExit(txnKeepingLocks(session, request)));
    return 0;
  },
});
