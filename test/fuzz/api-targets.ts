// Messages of the API and of the log, as protobuf and as JSON, and the entries of the registry. The
// first two bytes of a message's input select its type.

import assert from 'node:assert/strict';
import { JsonSplitter } from '../../common/port/gateway/json-splitter.ts';
import * as api from '../../common/wire/api/generated/messages.ts';
import { JsonError, jsonMapping } from '../../common/wire/api/json.ts';
import { decode, encode, WireError } from '../../common/wire/protobuf/codec.ts';
import type { MessageType } from '../../common/wire/protobuf/message-type.ts';
import { grpcNamingLayout, skydnsLayout } from '../../registry/records/layouts/foreign-layouts.ts';
import { rollcallLayout } from '../../registry/records/layouts/key-layout.ts';
import * as commands from '../../server/commands/generated/commands.ts';
import { messageArbitrary } from '../common/wire/api/message-arbitrary.ts';
import fc from '../harness/fast-check.ts';
import { type FuzzTarget, target } from './target.ts';

const isMessageType = (value: unknown): value is MessageType<unknown> =>
  typeof value === 'object' && value !== null && 'fields' in value && 'read' in value;
const types = ([...Object.values(api), ...Object.values(commands)] as unknown[]).filter(isMessageType);

const selectorBytes = 2;
const samplesPerType = 4;

function typeOf(input: Buffer): MessageType<unknown> {
  return types[input.length < selectorBytes ? 0 : input.readUInt16BE(0) % types.length]!;
}

/** Samples of every type, encoded by `write`, after their selectors. */
function samples(write: (type: MessageType<unknown>, message: unknown) => Buffer): () => Promise<Buffer[]> {
  return async () => {
    const groups = types.map(async (type, number) => {
      const selector = Buffer.alloc(selectorBytes);
      selector.writeUInt16BE(number, 0);
      const messages = await fc.sample(messageArbitrary(type), { numRuns: samplesPerType, seed: number });
      return messages.map((message) => Buffer.concat([selector, write(type, message)]));
    });
    return (await Promise.all(groups)).flat();
  };
}

/** A message that can be decoded must be the same after encoding and decoding it again. */
function readProtobuf(input: Buffer): void {
  const type = typeOf(input);
  const written = encode(type, decode(type, input.subarray(selectorBytes)));
  assert.ok(written.equals(encode(type, decode(type, written))));
}

function readJson(input: Buffer): void {
  const mapping = jsonMapping(typeOf(input));
  const written = mapping.stringify(mapping.parseBody(input.subarray(selectorBytes)));
  assert.equal(mapping.stringify(mapping.parse(written)), written);
}

function splitJson(input: Buffer): void {
  const splitter = new JsonSplitter(1_000);
  const half = input.length >> 1;
  let bytes = 0;
  const take = (object: Buffer): void => {
    bytes += object.length;
  };
  splitter.push(input.subarray(0, half), take);
  splitter.push(input.subarray(half), take);
  splitter.finish();
  assert.ok(bytes <= input.length);
}

const layouts = [rollcallLayout(), skydnsLayout('/skydns/local/skydns/'), grpcNamingLayout('/services/')];

const registryEntries = (): Buffer[] =>
  [
    ['/rollcall/services/web/web-1', '{"address":"10.0.0.1","port":80,"tags":["a"],"meta":{"k":"v"},"weight":3}'],
    ['/rollcall/services/web/web-2', '[2001:db8::1]:8080'],
    ['/rollcall/nodes/n1', '{"address":"10.0.0.1","meta":{}}'],
    ['/skydns/local/skydns/east/rails/1', '{"host":"10.0.0.1","port":8080,"priority":1,"text":"x","ttl":5}'],
    ['/services/web/1', '{"Op":0,"Addr":"10.0.0.1:80","Metadata":{"a":1}}'],
  ].map(([key, value]) => Buffer.from(`${key}\n${value}`));

/**
 * A key, a line end, a value. Entries are parsed leniently: problems are reported, nothing is
 * thrown.
 */
function readRegistryEntry(input: Buffer): void {
  const end = Math.max(0, input.indexOf('\n'));
  const key = input.toString('utf8', 0, end);
  for (const layout of layouts) {
    if (key.startsWith(layout.prefix)) layout.read(key, input.subarray(end + 1));
    else layout.read(layout.prefix + key, input.subarray(end + 1));
  }
}

export const apiTargets: readonly FuzzTarget[] = [
  target('protobuf', samples(encode), readProtobuf, WireError),
  target(
    'JSON',
    samples((type, message) => Buffer.from(jsonMapping(type).stringify(message))),
    readJson,
    JsonError,
  ),
  target('JSON stream', () => [Buffer.from('{"a":"\\"}"}\n{"b":[{}]} {}')], splitJson, JsonError),
  target('registry entries', registryEntries, readRegistryEntry),
];
