// JSON as people write it by hand: spellings, number formats, base64 alphabets, paths and methods,
// invalid bodies. Every case starts with the key `foo` and the value `bar`. In responses, cluster,
// member and term are omitted, and revisions are `-`.

export interface HttpCase {
  readonly title: string;
  readonly method?: string;
  readonly path: string;
  readonly body?: string;
  readonly status: number;
  /** The body as JSON; for errors, only `code` and `message`. Not compared if undefined. */
  readonly answer?: unknown;
  /**
   * What grpc-gateway v1 in etcd 3.4 does instead. A string is the reason why it cannot run the
   * case.
   */
  readonly older?: { readonly because: string; readonly status: number; readonly answer?: unknown } | string;
}

const header = { revision: '-' };
const foo = { key: 'Zm9v', create_revision: '-', mod_revision: '-', version: '1', value: 'YmFy' };
const found = { header, kvs: [foo], count: '1' };
const words = 'each gateway words this in its own way';
const invalid = (message: string) => ({
  status: 400,
  answer: { code: 3, message: `json: expected ${message}` },
  older: { because: words, status: 400 },
});

export const httpCases: readonly HttpCase[] = [
  {
    title: 'names may be those of the .proto file',
    path: '/v3/kv/range',
    body: '{"key":"Zm9v","range_end":"Zm9w","keys_only":false}',
    ...{ status: 200, answer: found },
  },
  {
    title: 'names may be in camel case',
    path: '/v3/kv/range',
    body: '{"key":"Zm9v","rangeEnd":"Zm9w","keysOnly":false}',
    ...{ status: 200, answer: found },
  },
  {
    title: '64-bit integers may be strings or numbers, enums names or numbers',
    path: '/v3/kv/range',
    body: '{"key":"Zm9v","limit":"1","revision":0,"sort_order":"DESCEND","sort_target":1}',
    ...{ status: 200, answer: found },
  },
  {
    title: 'base64 may use the URL alphabet',
    path: '/v3/kv/range',
    body: '{"key":"Zm-_"}',
    ...{ status: 200, answer: { header } },
    older: { because: 'grpc-gateway v1 knows the standard alphabet only', status: 400 },
  },
  {
    title: 'base64 may use the standard alphabet',
    path: '/v3/kv/range',
    body: '{"key":"Zm+/"}',
    ...{ status: 200, answer: { header } },
  },
  {
    title: 'base64 needs no padding',
    path: '/v3/kv/range',
    body: '{"key":"Zg"}',
    ...{ status: 200, answer: { header } },
    older: { because: 'grpc-gateway v1 wants padding', status: 400 },
  },
  {
    title: 'null means absent, unknown fields are ignored',
    path: '/v3/kv/range',
    body: '{"key":"Zm9v","range_end":null,"nope":[{"a":1}]}',
    ...{ status: 200, answer: found },
  },
  {
    title: 'the content type does not matter, nor does white space',
    path: '/v3/kv/range',
    body: ' {\n\t"key" : "Zm9v" }\n',
    ...{ status: 200, answer: found },
  },
  {
    title: 'an empty body is a request with default values',
    path: '/v3/kv/range',
    body: '',
    ...{ status: 400, answer: { code: 3, message: 'etcdserver: key is not provided' } },
  },
  {
    title: 'invalid base64',
    path: '/v3/kv/range',
    body: '{"key":"!!!"}',
    ...invalid('etcdserverpb.RangeRequest.key as base64 text, found "!!!"'),
  },
  {
    title: 'a number instead of bytes',
    path: '/v3/kv/range',
    body: '{"key":5}',
    ...invalid('etcdserverpb.RangeRequest.key as base64 text, found 5'),
  },
  {
    title: 'a string that is not a number',
    path: '/v3/kv/range',
    body: '{"limit":"x"}',
    ...invalid('etcdserverpb.RangeRequest.limit as an integer of int64, found "x"'),
  },
  { title: 'a fraction', path: '/v3/kv/range', body: '{"limit":1.5}', status: 400 },
  { title: 'a number beyond int64', path: '/v3/kv/range', body: '{"limit":99999999999999999999}', status: 400 },
  { title: 'a list instead of an object', path: '/v3/kv/range', body: '[]', status: 400 },
  { title: 'an unterminated object', path: '/v3/kv/range', body: '{', status: 400 },
  {
    title: 'an unknown enum name',
    path: '/v3/kv/range',
    body: '{"key":"Zm9v","sort_order":"UPWARDS"}',
    ...{ status: 400 },
  },
  {
    title: 'an unknown path',
    path: '/v3/kv/nope',
    body: '{}',
    ...{ status: 404, answer: { code: 5, message: 'Not Found' } },
    older: { because: 'grpc-gateway v1 answers in plain text', status: 404 },
  },
  {
    title: 'an unsupported method',
    method: 'GET',
    path: '/v3/kv/range',
    ...{ status: 501, answer: { code: 12, message: 'Method Not Allowed' } },
    older: { because: 'grpc-gateway v1 answers in plain text', status: 405 },
  },
  {
    title: 'another unsupported method',
    method: 'PUT',
    path: '/v3/kv/range',
    body: '{}',
    ...{ status: 501, answer: { code: 12, message: 'Method Not Allowed' } },
    older: { because: 'grpc-gateway v1 answers in plain text', status: 405 },
  },
  {
    title: 'the prefix of etcd 3.3',
    path: '/v3beta/kv/range',
    body: '{"key":"Zm9v"}',
    ...{ status: 200, answer: found },
  },
  {
    title: 'the prefix of etcd 3.2',
    path: '/v3alpha/kv/range',
    body: '{"key":"Zm9v"}',
    ...{ status: 200, answer: found },
    older: { because: 'gone in etcd 3.4', status: 404 },
  },
  {
    title: 'leases at their older path; ids are strings in responses',
    path: '/v3/kv/lease/timetolive',
    body: '{"ID":7}',
    ...{ status: 200, answer: { header, ID: '7', TTL: '-1' } },
  },
  {
    title: 'NOT_FOUND is 404',
    path: '/v3/kv/put',
    body: '{"key":"eA==","lease":"9223372036854775807"}',
    ...{ status: 404, answer: { code: 5, message: 'etcdserver: requested lease not found' } },
  },
  {
    title: 'OUT_OF_RANGE is 400',
    path: '/v3/kv/range',
    body: '{"key":"Zm9v","revision":"9223372036854775807"}',
    ...{ status: 400, answer: { code: 11, message: 'etcdserver: mvcc: required revision is a future revision' } },
  },
  {
    title: 'FAILED_PRECONDITION is 400',
    path: '/v3/auth/enable',
    body: '{}',
    ...{ status: 400, answer: { code: 9, message: 'etcdserver: root user does not exist' } },
    older: {
      ...{ because: 'grpc-gateway v1 has 412 for it', status: 412 },
      answer: { code: 9, message: 'etcdserver: root user does not exist' },
    },
  },
  {
    title: 'a transaction with all kinds of parts',
    path: '/v3/kv/txn',
    body: `{"compare":[{"key":"Zm9v","target":"VERSION","result":"EQUAL","version":"1"},{"key":"Zm9v","target":"VALUE","value":"YmFy"}],
      "success":[{"request_range":{"key":"Zm9v"}},{"requestDeleteRange":{"key":"eA=="}}]}`,
    status: 200,
    answer: {
      header,
      succeeded: true,
      responses: [{ response_range: { ...found } }, { response_delete_range: { header } }],
    },
  },
  {
    title: 'only one member of a oneof',
    path: '/v3/kv/txn',
    body: '{"success":[{"request_range":{"key":"Zm9v"},"request_put":{"key":"Zm9v"}}]}',
    ...{ status: 400 },
    older: { because: 'grpc-gateway v1 takes the last one', status: 200 },
  },
];
