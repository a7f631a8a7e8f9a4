// `make-mirror DESTINATION`: copies keys to another cluster, then copies changes until it is
// stopped. Each revision of the source becomes one transaction at the destination, or several if it
// changed more keys than a transaction may have.

import { readCredentials } from '../../common/client/auth/read-credentials.ts';
import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { OptionValues } from '../../common/config/option.ts';
import { readClientTls } from '../../common/tls/client-tls.ts';
import {
  EventEventType,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
  type WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import { put, remove } from '../../common/wire/api/txn.ts';
import { createWatchStream } from '../etcd/watch-stream.ts';
import { badArgs, ExitError, exitCodes, orExit } from '../exit-error.ts';
import { bytesOf } from '../format/byte-text.ts';
import type { OtherCluster, Session } from '../session.ts';
import { defineVerb, flag, integerFlag, textFlag } from '../verb.ts';

const pageKeys = 1_000;
const reportMs = 30_000;
/** Watch responses that wait for the destination; above this, the source is asked to pause. */
const waitingResponsesMax = 100;

const section = 'Flags';
const tlsFile = { kind: 'string', default: '', placeholder: 'FILE', section } as const;
const secret = { kind: 'string', default: '', section } as const;

const options = {
  prefix: textFlag('', 'PREFIX', 'keys to mirror'),
  'dest-prefix': textFlag('', 'PREFIX', 'prefix at the destination instead of --prefix; default: the same'),
  'no-dest-prefix': flag('remove --prefix from the keys at the destination'),
  rev: integerFlag('copy no existing keys; start with the changes of this revision'),
  'max-txn-ops': { kind: 'integer', default: 128, min: 1, section, help: 'maximum number of changes in a transaction' },
  'dest-cert': { ...tlsFile, help: 'client certificate for the destination' },
  'dest-key': { ...tlsFile, help: 'key of --dest-cert' },
  'dest-cacert': { ...tlsFile, help: "CA that must have issued the destination's certificates" },
  'dest-insecure-transport': {
    kind: 'boolean',
    default: true,
    section,
    help: 'connect to a destination without a scheme in plaintext',
  },
  'dest-user': { ...secret, placeholder: 'NAME[:PASSWORD]', help: 'user at the destination' },
  'dest-password': { ...secret, placeholder: 'PASSWORD', help: 'password of --dest-user' },
} as const;

export const makeMirror = defineVerb({
  name: 'make-mirror',
  usage: '[flags] DESTINATION',
  summary: 'mirrors keys to another cluster until interrupted',
  options,
  async run({ args, values, session }) {
    const [destination, ...more] = args;
    if (destination === undefined || more.length > 0) throw badArgs('make-mirror takes one destination argument');
    if (values.noDestPrefix && values.destPrefix !== '') {
      throw badArgs('`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one');
    }
    const mirror = new Mirror(session, session.connect([destination], destinationOf(values)), values);
    const report = session.clock.every(reportMs, () => session.out.write(`${mirror.total}\n`));
    try {
      const copiedAt = values.rev > 0 ? values.rev - 1 : await orExit(mirror.copy());
      throw await mirror.follow(copiedAt + 1);
    } finally {
      report.cancel();
    }
  },
});

function destinationOf(values: OptionValues<typeof options>): OtherCluster {
  const files = { cacert: values.destCacert, cert: values.destCert, key: values.destKey, insecureSkipTlsVerify: false };
  const { destUser: user, destPassword: password } = values;
  return {
    tls: readClientTls(files, { isAsked: !values.destInsecureTransport, prefix: 'dest-' }),
    credentials: readCredentials({ user, password, passwordFile: '' }, 'dest-'),
  };
}

class Mirror {
  readonly #session: Session;
  readonly #destination: ClusterClient;
  readonly #prefix: Buffer;
  readonly #destPrefix: Buffer;
  readonly #maxTxnOps: number;
  /** Number of copied changes. */
  total = 0;

  constructor(session: Session, destination: ClusterClient, values: OptionValues<typeof options>) {
    this.#session = session;
    this.#destination = destination;
    this.#prefix = bytesOf(values.prefix);
    const sameByDefault = values.destPrefix === '' && !values.noDestPrefix;
    this.#destPrefix = sameByDefault ? this.#prefix : bytesOf(values.destPrefix);
    this.#maxTxnOps = values.maxTxnOps;
  }

  /** Copies all existing keys, page by page, and returns the revision of the copy. */
  async copy(): Promise<number> {
    const { client } = this.#session;
    const { key: start, rangeEnd } = prefixRange(this.#prefix);
    let revision = 0;
    for (let key = start; ;) {
      const request = RangeRequest.create({ key, rangeEnd, limit: pageKeys, revision });
      const { header, kvs, more } = await client.range(request, this.#session.call());
      if (revision === 0) revision = header?.revision ?? 0;
      for (const kv of kvs) {
        const put = PutRequest.create({ key: this.#destinationKey(kv.key), value: kv.value });
        await this.#destination.put(put, this.#session.call());
        this.total++;
      }
      const last = kvs.at(-1);
      if (!more || last === undefined) return revision;
      key = Buffer.concat([last.key, Buffer.of(0)]);
    }
  }

  /** Resolves with the error that ends the mirror. */
  follow(startRevision: number): Promise<ExitError> {
    const { client, clock, random } = this.#session;
    const stream = createWatchStream({ service: client, clock, random });
    return new Promise<ExitError>((resolve) => {
      let waiting = 0;
      let work = Promise.resolve();
      const fail = (error: Error): void => resolve(new ExitError(exitCodes.error, error.message, { cause: error }));
      const carry = async (response: WatchResponse): Promise<void> => {
        await this.#carry(response);
        if (--waiting < waitingResponsesMax / 2) stream.resume();
      };
      const range = { ...prefixRange(this.#prefix), startRevision, prevKv: false, progressNotify: false };
      stream.add(range, {
        response(response) {
          if (++waiting >= waitingResponsesMax) stream.pause();
          work = work.then(() => carry(response));
          work.catch(fail);
        },
        ended: (reason) => {
          work.then(() => fail(new Error(reason)), fail);
        },
      });
    }).finally(() => stream[Symbol.dispose]());
  }

  async #carry({ events }: WatchResponse): Promise<void> {
    let batch: RequestOp[] = [];
    let batchRevision = 0;
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      if (batch.length > 0 && (kv.modRevision !== batchRevision || batch.length >= this.#maxTxnOps)) {
        await this.#commit(batch);
        batch = [];
      }
      batchRevision = kv.modRevision;
      const key = this.#destinationKey(kv.key);
      batch.push(type === EventEventType.DELETE ? remove(key) : put(key, kv.value));
      this.total++;
    }
    if (batch.length > 0) await this.#commit(batch);
  }

  async #commit(success: RequestOp[]): Promise<void> {
    await this.#destination.txn(TxnRequest.create({ success }), this.#session.call());
  }

  #destinationKey(key: Buffer): Buffer {
    return Buffer.concat([this.#destPrefix, key.subarray(this.#prefix.length)]);
  }
}
