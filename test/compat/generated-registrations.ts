// Seeded registrations for Consul's agent API, its catalog and its definition files. Each has a few traits
// that clients send. All addresses that can be dialed are on loopback.

import { seededRandom } from '../../common/runtime/random.ts';

export type Way = 'agent' | 'check' | 'catalog' | 'file';
type Part = 'service' | 'probe' | 'check' | 'entry' | 'node';
type Fields = Record<string, unknown>;

interface Trait {
  /** `probe`: a check that an agent runs; `entry`: a check in the catalog; `check`: both. */
  readonly part: Part;
  readonly fields: Fields;
  /** Words of the row in docs/reference/consul.md that says why Rollcall refuses it, or changes it. */
  readonly refused?: string;
  readonly changed?: string;
}

export interface Registration {
  readonly way: Way;
  readonly title: string;
  readonly traits: readonly Trait[];
  readonly service: Fields;
  readonly check: Fields;
  readonly node: Fields;
}

const long = (length: number) => 'x'.repeat(length);
const many = (count: number) => Array.from({ length: count }, (_, at) => `n${at}`);
const named = (count: number, value: unknown) => Object.fromEntries(many(count).map((name) => [name, value]));
const odd = ['a b', 'Größe €', '<b>"&\'', '$(x);`y`', '%2F?#', '😀', 'a.b:c', '-x'];
const controls = ['line\n', 'a\r\nb', 'a\tb', '\u001b[2J', 'a\u0000b', 'a\u0085b'];
const badHosts = ['a b', 'localhost:80', 'http://localhost', '127.0.0.256', 'bücher.localhost'];

function traitsFor(place: string): readonly Trait[] {
  const of = (part: Part, field: string, values: readonly unknown[], more: Partial<Trait> = {}): Trait[] =>
    values.map((value) => ({ part, fields: { [field]: value }, ...more }));
  const target = (fields: Fields, more: Partial<Trait> = {}): Trait => ({
    part: 'probe',
    fields: { HTTP: undefined, ...fields },
    ...more,
  });
  const names = { refused: 'a name or an id' };
  const size = { refused: 'more than 128 tags' };
  const unreachable = { refused: 'a check that can never pass' };
  const cut = { changed: 'cuts them' };
  const tagged = (Address: string, Port = 80) => ({ wan: { Address, Port } });
  const header = (value: unknown) => ({ 'X-Value': value });
  return [
    ...['Name', 'ID'].flatMap((field) => [
      ...of('service', field, [...odd, long(200)]),
      ...of('service', field, ['a\nb', long(300)], names),
    ]),
    ...of('service', 'Name', ['a/b'], { changed: 'contains a slash' }),
    ...of('service', 'ID', ['a/b']),
    ...of('service', 'Tags', [...controls.map((it) => [it]), odd, ['', 'a', 'a', 'A'], [], null, many(128)]),
    ...of('service', 'Tags', [[long(2048)]]),
    ...of('service', 'Tags', [many(129), [long(2049)]], size),
    ...of('service', 'Address', ['', 'localhost', 'localhost.', 'LocalHost', 'a_b.localhost', '127.0.0.2']),
    ...of('service', 'Address', ['::1', '[::1]', '0:0:0:0:0:0:0:1', '::ffff:127.0.0.1']),
    ...of('service', 'Address', [...badHosts, '::1%lo', '0.0.0.0', '::'], { refused: 'an address that is neither' }),
    ...of('service', 'Port', [0, 1, 65535, null]),
    ...of('service', 'Port', [-1, 65536], { refused: 'a port or a weight outside' }),
    ...of('service', 'Meta', [{}, null, { a: '' }, { a: controls.join() }, { A_b: odd.join() }, { a: long(512) }]),
    ...of('service', 'Meta', [{ 'a.b': 'c' }, { 'consul-x': 'y' }, { [long(128)]: 'a' }, named(64, ''), named(65, '')]),
    ...of('service', 'Weights', [null, { Passing: 65535, Warning: 0 }, { Passing: 3, Warning: 7 }]),
    ...of('service', 'Weights', [{ Passing: 65536 }], { refused: 'a weight outside' }),
    ...of('service', 'TaggedAddresses', [{}, ...['localhost.', '', '0.0.0.0', ...badHosts].map((it) => tagged(it))]),
    ...of('service', 'TaggedAddresses', [tagged('::ffff:127.0.0.1'), { 'a b': { Address: '127.0.0.1', Port: 0 } }]),
    ...of('service', 'TaggedAddresses', [tagged('127.0.0.1', 65536)], { refused: 'a port or a weight outside' }),
    ...of('service', 'TaggedAddresses', [named(17, { Address: '127.0.0.1', Port: 1 })], size),
    ...of('service', 'EnableTagOverride', [true, null]),
    ...of('service', 'Kind', ['', 'typical']),
    ...of('service', 'Connect', [{}, null]),
    ...of('service', 'Connect', [{ Native: true }], { refused: 'the service mesh' }),
    ...of('check', 'CheckID', [...odd, long(255)]),
    ...of('check', 'CheckID', [long(256)], names),
    ...of('probe', 'CheckID', ['a\nb'], names),
    ...['Name', 'Notes'].flatMap((field) => of('check', field, [odd.join(), controls.join(), long(255)])),
    ...of('check', 'Name', [long(256)], cut),
    ...of('check', 'Notes', [long(1025)], cut),
    ...of('check', 'Status', ['', 'passing', 'warning', 'critical', 'failing', 'unknown', 'Passing', 'maintenance']),
    ...of('probe', 'Interval', ['1ms', '1.5h', '1h30m', '10000h', '.5h', '+1m', '-1s', '0', '10', '1d']),
    ...of('probe', 'Timeout', ['1ns', '1µs', '0', '2h', '10000h', '-1s', '']),
    ...of('probe', 'DeregisterCriticalServiceAfter', ['1s', '0s', '87600h', '-1m']),
    { part: 'probe', fields: { FailuresBeforeWarning: 110, FailuresBeforeCritical: 120 } },
    ...['SuccessBeforePassing', 'FailuresBeforeCritical', 'FailuresBeforeWarning'].flatMap((field) =>
      of('probe', field, [0, 1, 120, 2 ** 31, -1]),
    ),
    ...of('probe', 'Method', ['', 'post', 'PURGE', 'PING']),
    ...of('probe', 'Method', ['A B'], unreachable),
    ...of('probe', 'Header', [...[['€'], ['ü', ''], [], null, [long(4000)]].map(header), named(40, ['a']), null]),
    ...of('probe', 'Header', [header(['a\r\nb: c']), { 'a b': ['c'] }], unreachable),
    ...of('probe', 'Body', [controls.join(), odd.join(), long(10_000)]),
    ...of(
      'probe',
      'HTTP',
      ['/a b', '/€?€', `/?${long(4000)}`, '#a'].map((path) => `http://${place}${path}`),
    ),
    ...of('probe', 'HTTP', [`HTTP://a:b@${place}`, `https://${place}`]),
    ...of('probe', 'HTTP', [`${place}/x`, `ftp://${place}`], unreachable),
    ...of('probe', 'TLSServerName', ['localhost.', '127.0.0.1']),
    ...of('probe', 'TLSSkipVerify', [true]),
    ...of('probe', 'DisableRedirects', [true]),
    ...of('probe', 'OutputMaxSize', [1, 100_000]),
    ...of('probe', 'Shell', ['/bin/sh']),
    ...['TCP', 'UDP', 'GRPC', 'H2PING'].flatMap((kind) => [
      target({ [kind]: place }),
      ...of('probe', kind, [place]),
      target({ [kind]: 'localhost' }, unreachable),
    ]),
    target({ TCP: place.replace(/.*:/, ':') }),
    target({ GRPC: `${place}/a.b/€` }),
    ...['1ms', '30s', '87600h', '-1s'].map((TTL) => target({ TTL, Interval: undefined })),
    { part: 'probe', fields: { TTL: '30s', Interval: undefined } },
    target({ AliasService: 'other', Interval: undefined }),
    // Consul 1.16.3 panics at an alias of an unknown node.
    target({ AliasNode: 'consul-server', Interval: undefined }),
    ...of('entry', 'Output', [controls.join(), long(4096)]),
    ...of('entry', 'Output', [long(5000)], cut),
    ...of('entry', 'Type', ['http', 'own']),
    ...of('entry', 'Definition', [{ TCP: place, Interval: '10s' }, { Header: header(['€']) }]),
    ...of('node', 'Node', [...odd, 'Upper.Case']),
    ...of('node', 'Node', ['a/b', 'a~b', long(300)], names),
    ...of('node', 'Address', ['localhost.', '::1', '[::1]', '::ffff:127.0.0.1']),
    ...of('node', 'Address', [...badHosts, '0.0.0.0'], { refused: 'an address that is neither' }),
    ...of('node', 'NodeMeta', [{ 'a.b': controls.join() }, { 'consul-x': '' }, null]),
    ...of('node', 'NodeMeta', [named(65, ''), { a: long(1025) }], size),
    ...of('node', 'TaggedAddresses', [{ wan: 'localhost.' }, { lan: 'a b', own: '' }]),
  ];
}

const partsOf: Record<Way, readonly Part[]> = {
  agent: ['service', 'probe', 'check'],
  check: ['probe', 'check'],
  catalog: ['service', 'check', 'entry', 'node'],
  file: ['service', 'probe', 'check'],
};
const mixesPerWay = 30;

/** Each trait alone, and then in random mixes. `place`: `host:port` of a server for the checks. */
export function generatedRegistrations(seed: number, place: string): readonly Registration[] {
  const random = seededRandom(seed);
  const all = traitsFor(place);
  return Object.entries(partsOf).flatMap(([way, parts]) => {
    const possible = all.filter(({ part }) => parts.includes(part));
    const usual = possible.filter(({ refused }) => refused === undefined);
    const mix = () => Array.from({ length: 3 }, () => usual[random.below(usual.length)]!);
    return [...possible.map((trait) => [trait]), ...Array.from({ length: mixesPerWay }, mix)].map((traits, at) =>
      registration(way as Way, `${way}${at}`, traits, place),
    );
  });
}

function registration(way: Way, mark: string, traits: readonly Trait[], place: string): Registration {
  const fieldsOf = (...parts: Part[]): Fields =>
    Object.assign({}, ...traits.filter(({ part }) => parts.includes(part)).map(({ fields }) => fields));
  // Ids must differ between registrations, and keep their length if that is their point.
  const unique = (fields: Fields, name: string): Fields => {
    const given = String(fields[name] ?? '');
    return { ...fields, [name]: given.length > 100 ? mark + given.slice(mark.length) : `${given}${mark}` };
  };
  const probe = way === 'catalog' ? {} : { HTTP: `http://${place}/`, Interval: '1h' };
  const shown = traits.map(({ fields, part }) => {
    const text = JSON.stringify(fields).replaceAll(place.replace(/.*:/, ':'), ':PORT');
    return `${part} ${text.replace(/x{20,}/g, (run) => `x*${run.length}`).slice(0, 60)}`.toWellFormed();
  });
  return {
    way,
    title: `${mark} ${shown.join(' ')}`,
    traits,
    service: unique({ Name: 'web', Port: 80, ...fieldsOf('service') }, 'ID'),
    check: unique({ Name: 'alive', ...probe, ...fieldsOf('probe', 'check', 'entry') }, 'CheckID'),
    node: unique({ Address: '127.0.0.3', ...fieldsOf('node') }, 'Node'),
  };
}
