// The v2 tree in a v3 store: files, directories and the rules between them. Each change is one
// transaction, so the rules hold across members. Time-to-live, compare-and-swap and in-order keys
// are not supported, because bootstrapping a cluster does not need them.

import {
  Compare,
  CompareCompareResult,
  CompareCompareTarget,
  type DeleteRangeRequest,
  type KeyValue,
  PutRequest,
  type RequestOp,
  type ResponseHeader,
  TxnRequest,
  type TxnResponse,
} from '../../../wire/api/generated/messages.ts';
import type { Service } from '../../../wire/api/generated/service.ts';
import { get, isAbsent, putWith, remove } from '../../../wire/api/txn.ts';
import { callFor, type V2Caller } from '../v2-caller.ts';
import { V2Error } from './v2-error.ts';
import { directoryNode, fileNode, type V2Event } from './v2-node.ts';
import { directoriesAbove, V2Keys } from './v2-path.ts';

export interface V2Answer {
  readonly event: V2Event;
  readonly header: ResponseHeader;
  readonly isCreated: boolean;
}

/** Most rows in one listing. */
const listedMax = 10_000;
/** etcd's request timeout (5 s plus two elections). */
const requestMs = 7_000;

const { EQUAL, GREATER } = CompareCompareResult;
const { CREATE } = CompareCompareTarget;

export class V2Store {
  readonly keys: V2Keys;
  readonly #service: Service;
  readonly #caller: V2Caller;

  constructor(service: Service, prefix: string, caller: V2Caller) {
    this.#service = service;
    this.#caller = caller;
    this.keys = new V2Keys(prefix);
  }

  async get(path: string, { recursive }: { readonly recursive: boolean }): Promise<V2Answer> {
    const { header, responses } = await this.#txn({
      success: [get({ key: this.keys.file(path) }), get({ ...this.keys.below(path), limit: listedMax + 1 })],
    });
    const [file, below] = [rowsOf(responses[0]), rowsOf(responses[1])];
    const answer = { header: header!, isCreated: false };
    if (file[0] !== undefined && path !== '/')
      return { ...answer, event: { action: 'get', node: fileNode(path, file[0]) } };
    if (below.length === 0 && path !== '/') throw await this.#missing(path, header!.revision);
    if (below.length > listedMax) {
      throw new V2Error('raftInternal', `${path} holds more than ${listedMax} keys`, header!.revision);
    }
    const node = directoryNode(path, below, this.keys, { recursive, listed: true });
    return { ...answer, event: { action: 'get', node } };
  }

  /** Writes a file. `prevExist`: true only replaces, false only creates, undefined does either. */
  async put(path: string, value: string, prevExist: boolean | undefined): Promise<V2Answer> {
    refuseRoot(path);
    const key = this.keys.file(path);
    const compare = [...this.#directoriesAbove(path), isAbsent(this.keys.below(path))];
    if (prevExist !== undefined) {
      compare.push(Compare.create({ target: CREATE, result: prevExist ? GREATER : EQUAL, key }));
    }
    const put = PutRequest.create({ key, value: Buffer.from(value), prevKv: true });
    const answer = await this.#txn({
      compare,
      success: [putWith(put), get({ key })],
      failure: this.#explaining(path),
    });
    if (!answer.succeeded) throw this.#refusedPut(path, answer, prevExist);
    const before = answer.responses[0]?.responsePut?.prevKv;
    const action = prevExist === undefined ? 'set' : prevExist ? 'update' : 'create';
    const node = fileNode(path, rowsOf(answer.responses[1])[0]!);
    const event = before === undefined ? { action, node } : { action, node, prevNode: fileNode(path, before) };
    return { event: event as V2Event, header: answer.header!, isCreated: before === undefined };
  }

  /** Creates an empty directory. */
  async makeDirectory(path: string, prevExist: boolean | undefined): Promise<V2Answer> {
    refuseRoot(path);
    if (prevExist === true) throw new V2Error('invalidField', 'a directory cannot be updated');
    const answer = await this.#txn({
      compare: [
        ...this.#directoriesAbove(path),
        isAbsent({ key: this.keys.file(path) }),
        isAbsent(this.keys.below(path)),
      ],
      success: [putWith({ key: this.keys.marker(path) })],
      failure: this.#explaining(path),
    });
    if (!answer.succeeded) throw this.#refusedPut(path, answer, prevExist);
    const index = answer.header!.revision;
    const action = prevExist === undefined ? 'set' : 'create';
    const node = { key: path, dir: true, modifiedIndex: index, createdIndex: index } as const;
    return { event: { action, node }, header: answer.header!, isCreated: true };
  }

  /**
   * Deletes a file, or a directory: with `dir` only if it is empty, with `recursive` in any case.
   */
  async delete(
    path: string,
    { dir, recursive }: { readonly dir: boolean; readonly recursive: boolean },
  ): Promise<V2Answer> {
    refuseRoot(path);
    const file = await this.#txn({
      compare: [present(this.keys.file(path))],
      success: [deletion({ key: this.keys.file(path) })],
      failure: [get({ ...this.keys.below(path), limit: 2 })],
    });
    if (file.succeeded) return this.#deleted(path, file, (rows) => fileNode(path, rows[0]!));
    const below = rowsOf(file.responses[0]);
    const index = file.header!.revision;
    if (below.length === 0) throw await this.#missing(path, index);
    if (!dir && !recursive) throw new V2Error('notFile', path, index);
    // The check and the deletion are one transaction, so nothing can be created in a directory that
    // was found empty.
    const inner = {
      key: Buffer.concat([this.keys.marker(path), Buffer.of(0)]),
      rangeEnd: this.keys.below(path).rangeEnd,
    };
    const tree = await this.#txn({
      compare: recursive ? [] : [isAbsent(inner)],
      success: [deletion(this.keys.below(path))],
    });
    if (!tree.succeeded) throw new V2Error('directoryNotEmpty', path, tree.header!.revision);
    const options = { recursive: false, listed: false };
    return this.#deleted(path, tree, (rows) => directoryNode(path, rows, this.keys, options));
  }

  #deleted(path: string, answer: TxnResponse, previous: (rows: readonly KeyValue[]) => V2Event['node']): V2Answer {
    const index = answer.header!.revision;
    const rows = answer.responses[0]?.responseDeleteRange?.prevKvs ?? [];
    // Another client was faster.
    if (rows.length === 0) throw new V2Error('keyNotFound', path, index);
    const prevNode = previous(rows);
    const { createdIndex, dir } = prevNode;
    const node = { key: path, ...(dir ? { dir } : {}), modifiedIndex: index, createdIndex: createdIndex! };
    return { event: { action: 'delete', node, prevNode }, header: answer.header!, isCreated: false };
  }

  /** Comparisons that succeed if none of the parent directories is a file. */
  #directoriesAbove(path: string): Compare[] {
    return directoriesAbove(path).map((directory) => isAbsent({ key: this.keys.file(directory) }));
  }

  /**
   * Reads that explain why a put was refused: the file, anything below it, and the parent
   * directories.
   */
  #explaining(path: string): RequestOp[] {
    return [
      get({ key: this.keys.file(path) }),
      get({ ...this.keys.below(path), limit: 1 }),
      ...directoriesAbove(path).map((directory) => get({ key: this.keys.file(directory), keysOnly: true })),
    ];
  }

  #refusedPut(path: string, { header, responses }: TxnResponse, prevExist: boolean | undefined): V2Error {
    const [file, below, ...above] = responses.map(rowsOf);
    const index = header!.revision;
    const fileAbove = above.findIndex((rows) => rows.length > 0);
    if (fileAbove >= 0) return new V2Error('notDirectory', directoriesAbove(path)[fileAbove]!, index);
    if (file!.length === 0 && below!.length === 0) return new V2Error('keyNotFound', path, index);
    return new V2Error(prevExist === false ? 'nodeExists' : 'notFile', path, index);
  }

  /** The error for a missing path: names the first part that does not exist or is a file. */
  async #missing(path: string, index: number): Promise<V2Error> {
    const above = directoriesAbove(path);
    if (above.length === 0) return new V2Error('keyNotFound', path, index);
    const { responses } = await this.#txn({
      success: above.flatMap((directory) => [
        get({ key: this.keys.file(directory), keysOnly: true }),
        get({ ...this.keys.below(directory), limit: 1, keysOnly: true }),
      ]),
    });
    for (const [i, directory] of above.entries()) {
      if (rowsOf(responses[2 * i]).length > 0) return new V2Error('notDirectory', directory, index);
      if (rowsOf(responses[2 * i + 1]).length === 0) return new V2Error('keyNotFound', directory, index);
    }
    return new V2Error('keyNotFound', path, index);
  }

  async #txn(request: Partial<TxnRequest>): Promise<TxnResponse> {
    return this.#service.txn(TxnRequest.create(request), callFor(this.#caller, requestMs));
  }
}

function refuseRoot(path: string): void {
  if (path === '/') throw new V2Error('rootReadOnly', '/');
}

function present(key: Buffer): Compare {
  return Compare.create({ target: CREATE, result: GREATER, key, createRevision: 0 });
}

function rowsOf(response: TxnResponse['responses'][number] | undefined): readonly KeyValue[] {
  return response?.responseRange?.kvs ?? [];
}

function deletion(init: Partial<DeleteRangeRequest>): RequestOp {
  return remove({ ...init, prevKv: true });
}
