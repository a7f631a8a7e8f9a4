import test from 'ava';
import { formatProblem } from '../../../agent/definitions/field-reader.ts';
import { definitionFileBytesMax, parseDefinitions } from '../../../agent/definitions/parse-definitions.ts';

const defaults = { node: 'host-a' };

function problems(name: string, text: string): readonly string[] {
  return parseDefinitions(name, text, defaults).problems.map(formatProblem);
}

test('a definition with everything in it is read as it stands', (t) => {
  const text = `
service: web
id: web-1
address: 10.0.0.5
port: 8080
protocol: HTTP
tags: [v2, v2, blue]
meta: { version: "1.4" }
weight: 3
priority: 2
checks:
  - http: http://10.0.0.5:8080/healthz
    id: live
    name: is it alive
    method: head
    headers: { Authorization: Bearer x, X-Many: [a, b] }
    interval: 5s
    timeout: 1s
    rise: 2
    fall: 3
    status: passing
    follow_redirects: false
  - tcp: "10.0.0.5:8080"
    interval: 5s
  - ttl: 30s
`;
  const schedule = { intervalMs: 5000, timeoutMs: 5000, rise: 1, fall: 1, initialStatus: 'critical' };
  t.deepEqual(parseDefinitions('web.yaml', text, defaults), {
    problems: [],
    services: [
      {
        ...{ service: 'web', id: 'web-1', address: '10.0.0.5', port: 8080, protocol: 'http' },
        ...{ tags: ['v2', 'blue'], meta: { version: '1.4' }, weight: 3, warningWeight: 1, priority: 2 },
        checks: [
          {
            ...{ id: 'live', name: 'is it alive', notes: '' },
            target: {
              ...{ kind: 'http', url: 'http://10.0.0.5:8080/healthz', method: 'HEAD', body: '' },
              headers: { Authorization: ['Bearer x'], 'X-Many': ['a', 'b'] },
              ...{ tlsSkipVerify: false, followRedirects: false },
            },
            schedule: { intervalMs: 5000, timeoutMs: 1000, rise: 2, fall: 3, initialStatus: 'passing' },
            hasOwnTimeout: true,
          },
          {
            ...{ id: 'tcp', name: 'TCP check', notes: '' },
            target: { kind: 'tcp', host: '10.0.0.5', port: 8080 },
            schedule,
          },
          {
            ...{ id: 'ttl', name: 'TTL check', notes: '' },
            target: { kind: 'ttl', ttlMs: 30_000 },
            schedule: { ...schedule, intervalMs: 10_000, timeoutMs: 10_000 },
          },
        ],
      },
    ],
  } as never);
});

test('id, address and the targets of relative checks come from the agent and the service', (t) => {
  const text = 'service: web\nport: 80\nchecks: [{ http: /up }, { http: "/" }, { tcp: ":81" }]';
  const [service] = parseDefinitions('web.yaml', text, defaults).services;
  t.is(service!.id, 'host-a-web-80');
  t.is(service!.address, '', 'that of the host, whatever it will be');
  t.deepEqual(
    service!.checks.map((check) => check.id),
    ['http', 'http-2', 'tcp'],
  );
  const [up, root, tcp] = service!.checks.map((check) => check.target);
  t.like(up, { url: '/up' });
  t.like(root, { url: '/' });
  t.like(tcp, { host: '', port: 81 });
});

test('every kind of target is read', (t) => {
  const checks = [
    '{ tcp: "db:5432", tls: true, tls_server_name: db.example }',
    ...['{ udp: ":53" }', '{ grpc: "[::1]:9090/a.b/c", timeout: 1s }', '{ h2ping: ":443", tls_skip_verify: true }'],
    ...['{ script: "df | grep -q 99%" }', '{ script: [/check, -w, "10"], interval: 1s }', '{ os_service: nginx }'],
    ...['{ alias: web-2 }', '{ alias: { node: host-b } }', '{ ttl: 5s, deregister_critical_after: 1s }'],
  ];
  const text = `service: web\nport: 80\nchecks: [${checks.join(', ')}]`;
  const { services, problems: found } = parseDefinitions('a.yaml', text, { ...defaults, scriptChecks: true });
  t.deepEqual(found, []);
  const read = services[0]!.checks;
  t.deepEqual(
    read.map(({ target }) => target),
    [
      { kind: 'tcp', host: 'db', port: 5432, tls: { serverName: 'db.example', skipVerify: false } },
      { kind: 'udp', host: '', port: 53 },
      { kind: 'grpc', host: '::1', port: 9090, service: 'a.b/c' },
      { kind: 'h2ping', host: '', port: 443, tls: { serverName: '', skipVerify: true } },
      { kind: 'script', command: ['/bin/sh', '-c', 'df | grep -q 99%'] },
      { kind: 'script', command: ['/check', '-w', '10'] },
      { kind: 'os_service', name: 'nginx' },
      { kind: 'alias', node: undefined, service: 'web-2' },
      { kind: 'alias', node: 'host-b', service: undefined },
      { kind: 'ttl', ttlMs: 5000 },
    ],
  );
  t.is(read[5]!.schedule.timeoutMs, 30_000, 'a script may take longer than its interval');
  t.is(read[9]!.deregisterAfterMs, 60_000, 'the minimum');
});

test('a file may list several services, in YAML and in JSON', (t) => {
  const yaml = 'services:\n  - { service: a, port: 1 }\n  - { service: b, port: 2 }\n';
  const json = JSON.stringify({
    services: [
      { service: 'a', port: 1 },
      { service: 'b', port: 2 },
    ],
  });
  for (const [name, text] of [
    ['x.yaml', yaml],
    ['x.yml', yaml],
    ['x.json', json],
  ] as const) {
    t.deepEqual(
      parseDefinitions(name, text, defaults).services.map((service) => service.id),
      ['host-a-a-1', 'host-a-b-2'],
      name,
    );
  }
});

const broken: readonly [title: string, file: string, text: string, expected: readonly string[]][] = [
  ['an empty file', 'a.yaml', '', ['a.yaml: is empty; expected a service']],
  ['a comment only', 'a.yaml', '# nothing\n', ['a.yaml: is empty; expected a service']],
  ['no mapping', 'a.yaml', '- web\n', ['a.yaml:1: expected a mapping with service or services, got a list']],
  ['required fields', 'a.yaml', 'id: x\n', ['a.yaml:1: service: is required']],
  [
    'a misspelt field, with the line and the right name',
    'a.yaml',
    'service: web\nport: 80\nchekcs: []\n',
    ['a.yaml:3: chekcs: unknown field; did you mean checks?'],
  ],
  ['a field that resembles none', 'a.yaml', 'service: web\nport: 80\nzzz: 1\n', ['a.yaml:3: zzz: unknown field']],
  [
    'a port out of range and one that is text',
    'a.yaml',
    'services:\n  - service: a\n    port: 70000\n  - service: b\n    port: "8o"\n',
    [
      'a.yaml:3: services[0].port: expected a whole number from 1 to 65535, got 70000',
      'a.yaml:5: services[1].port: expected a whole number from 1 to 65535, got "8o"',
    ],
  ],
  [
    'a name that DNS cannot carry, with one that it can',
    'a.yaml',
    'service: my service\nport: 80\n',
    [
      'a.yaml:1: service: "my service" cannot be a DNS label (letters, digits, "-" and "_", starting and ending with a letter or digit, at most 62 long); use "my-service" instead',
    ],
  ],
  [
    'an address that is none',
    'a.yaml',
    'service: web\nport: 80\naddress: "10.0.0.300"\n',
    ['a.yaml:3: address: "10.0.0.300" is neither an IP address nor a host name'],
  ],
  [
    'numbers where text belongs',
    'a.yaml',
    'service: web\nport: 80\ntags: [2]\nmeta: { version: 1.10 }\n',
    [
      'a.yaml:3: tags[0]: expected a tag (text on one line), got the number 2: put it in quotes',
      'a.yaml:4: meta.version: expected text, got the number 1.1: put it in quotes',
    ],
  ],
  [
    'a list where one tag stands alone',
    'a.yaml',
    'service: web\nport: 80\ntags: v2\n',
    ['a.yaml:3: tags: expected a list, got "v2"'],
  ],
  [
    'durations without unit, out of range, and as numbers',
    'a.yaml',
    'service: web\nport: 80\nchecks:\n  - tcp: ":80"\n    interval: five\n    timeout: 1ms\n  - tcp: ":80"\n    interval: 5\n',
    [
      'a.yaml:5: checks[0].interval: invalid duration "five": expected a unit, such as 500ms, 5s or 1m',
      'a.yaml:6: checks[0].timeout: expected a duration of at least 10ms, got "1ms"',
      'a.yaml:8: checks[1].interval: invalid duration 5: expected a unit, such as 500ms, 5s or 1m',
    ],
  ],
  [
    'checks without target, with two, and with a field of another kind',
    'a.yaml',
    'service: web\nport: 80\nchecks:\n  - interval: 5s\n  - { http: /, tcp: ":80" }\n  - { tcp: ":80", method: GET }\n  - http\n',
    [
      'a.yaml:4: checks[0]: has no target: expected one of http, tcp, udp, grpc, h2ping, ttl, script, os_service, alias',
      'a.yaml:5: checks[1]: has http and tcp, but a check must have exactly one target',
      'a.yaml:6: checks[2].method: unknown field',
      'a.yaml:7: checks[3]: expected a check such as { http: URL }, got "http"',
    ],
  ],
  [
    'a mistyped target',
    'a.yaml',
    'service: web\nport: 80\nchecks:\n  - { htp: /, method: GET }\n',
    [
      'a.yaml:4: checks[0]: has no target: expected one of http, tcp, udp, grpc, h2ping, ttl, script, os_service, alias',
      'a.yaml:4: checks[0].htp: unknown field; did you mean http?',
    ],
  ],
  [
    'targets, methods, headers, thresholds and states that make no sense',
    'a.yaml',
    [
      'service: web\nport: 80\nchecks:',
      '  - http: ftp://x/',
      '  - tcp: somewhere',
      '  - { http: /, method: FETCH, rise: 0, fall: 1.5, status: ok }',
      '  - { http: /, headers: { "a b": x, X: "a\\nb" } }',
      '  - { tcp: ":80", id: t }',
      '  - { tcp: ":80", id: t }\n',
    ].join('\n'),
    [
      'a.yaml:4: checks[0].http: expected a URL such as http://10.0.0.5:8080/healthz, or a path such as /healthz, got "ftp://x/"',
      'a.yaml:5: checks[1].tcp: expected HOST:PORT such as 10.0.0.5:8080, or :8080 on the address of the service, got "some..."',
      'a.yaml:6: checks[2].status: expected one of passing, warning, critical, got "ok"',
      'a.yaml:6: checks[2].method: expected an HTTP method such as GET, got "FETCH"',
      'a.yaml:6: checks[2].rise: expected a whole number from 1 to 9007199254740991, got 0',
      'a.yaml:6: checks[2].fall: expected a whole number from 1 to 9007199254740991, got 1.5',
      'a.yaml:7: checks[3].headers.a b: is not a valid header name',
      'a.yaml:7: checks[3].headers.X: expected a header value',
      'a.yaml:9: checks[5].id: another check has the id "t"',
    ],
  ],
  [
    'targets of the other kinds that make no sense',
    'a.yaml',
    [
      'service: web\nport: 80\nchecks:',
      '  - { udp: ":53", tls: true }',
      '  - { grpc: ":80:1/x" }',
      '  - { h2ping: 5 }',
      '  - { os_service: --help }',
      '  - { alias: { } }',
      '  - { alias: web-2, interval: 5s }',
      '  - { script: /bin/true }',
      '  - { tcp: ":80", fall: 2, fall_warning: 3 }\n',
    ].join('\n'),
    [
      'a.yaml:4: checks[0].tls: unknown field',
      'a.yaml:5: checks[1].grpc: expected HOST:PORT such as 10.0.0.5:8080, or :8080 on the address of the service, got ":80:1"',
      'a.yaml:6: checks[2].h2ping: expected HOST:PORT such as 10.0.0.5:8080, or :8080 on the address of the service, got the number 5: put it in quotes',
      'a.yaml:7: checks[3].os_service: expected the name of a unit or program, got "--help"',
      'a.yaml:8: checks[4].alias: expected a node, a service, or both',
      'a.yaml:9: checks[5].interval: unknown field',
      'a.yaml:10: checks[6].script: scripts run only from files in --config-dir, and with --enable-local-script-checks',
      'a.yaml:11: checks[7].fall_warning: must not be greater than fall, which is 2',
    ],
  ],
  [
    'one id twice',
    'a.yaml',
    'services:\n  - { service: a, id: x, port: 1 }\n  - { service: b, id: x, port: 2 }\n',
    ['a.yaml:3: services[1].id: another service in this file has the id "x"'],
  ],
  [
    'services beside other fields',
    'a.yaml',
    'services: [{ service: a, port: 1 }]\nservice: b\n',
    ['a.yaml:2: service: unknown field; did you mean services?'],
  ],
  [
    'an id in two documents',
    'a.yaml',
    'service: a\nport: 1\n---\nservice: a\nport: 1\n',
    ['a.yaml:4: another service in this file has the id "host-a-a-1"'],
  ],
  [
    'bad YAML, with the line',
    'a.yaml',
    'service: web\nport: [80\n',
    ['a.yaml:3: is not valid YAML: the indentation is wrong, or a bracket is not closed'],
  ],
  ['a key twice', 'a.yaml', 'service: web\nport: 80\nport: 81\n', ['a.yaml:3: sets a key for the second time']],
];

for (const [title, file, text, expected] of broken) {
  test(`refused with place and reason: ${title}`, (t) => {
    t.deepEqual(problems(file, text), expected);
  });
}

test('a service with a problem costs the others in its file nothing', (t) => {
  const text =
    'services: [{ service: a, port: 1 }, { service: b, port: x }, { service: c, port: 3, checks: [{ http: 5 }] }, 7]';
  const { problems: found, services } = parseDefinitions('a.yaml', text, defaults);
  t.deepEqual(
    services.map(({ service }) => service),
    ['a'],
  );
  t.is(found.length, 3);
});

test('a .json file must be JSON, not only YAML, and the problem has its line', (t) => {
  const [problem, ...more] = problems('a.json', '{\n  "service": "web",\n  port: 80\n}');
  t.regex(problem!, /^a\.json:3: is not valid JSON: look for a missing or extra comma/);
  t.deepEqual(more, []);
});

test('bounds: bytes of a file, aliases that multiply, tags, checks', (t) => {
  const big = `service: web\nport: 80\n#${'x'.repeat(definitionFileBytesMax)}`;
  t.deepEqual(problems('a.yaml', big), ['a.yaml: is larger than 1048576 bytes']);
  const levels = ['a: &a [1,1,1,1,1,1,1,1,1]'];
  for (const [from, to] of ['ab', 'bc', 'cd', 'de', 'ef'].map((pair) => [...pair])) {
    levels.push(`${to}: &${to} [${new Array(9).fill(`*${from}`).join(',')}]`);
  }
  t.deepEqual(problems('a.yaml', levels.join('\n')), ['a.yaml:6: has more than 300000 names and values']);
  const tags = JSON.stringify(Array.from({ length: 129 }, (_, index) => `t${index}`));
  t.deepEqual(problems('a.yaml', `service: web\nport: 80\ntags: ${tags}\n`), [
    'a.yaml:3: tags: at most 128 entries are allowed, got 129',
  ]);
  const checks = JSON.stringify(new Array(33).fill({ tcp: ':80' }));
  t.deepEqual(problems('a.yaml', `service: web\nport: 80\nchecks: ${checks}\n`), [
    'a.yaml:3: checks: at most 32 entries are allowed, got 33',
  ]);
});

test('ids that are no DNS label are taken where Consul clients make them up, and only there', (t) => {
  const text = 'service: web\nid: host:web:8080\nport: 8080\n';
  t.is(parseDefinitions('a.yaml', text, { ...defaults, lenientNames: true }).services[0]!.id, 'host:web:8080');
  t.is(problems('a.yaml', text).length, 1);
});

test('problems do not repeat the secrets of a check', (t) => {
  const checks = [
    '[{ http: "htp://ann:sesame@host/" }]',
    '[{ http: "ann:sesame@host?token=sesame" }]',
    '[{ http: "/health?token=sesame" }]',
    '["http://host/health?token=sesame"]',
    '{ headers: { X-Key: sesame } }',
    '[{ http: "http://host/", headers: "X-Key: sesame" }]',
    '[{ http: "http://host/", headers: { X-Key: "sesame\\n" } }]',
    '[{ http: "http://host/", body: { key: sesame } }]',
  ];
  for (const check of checks) {
    const found = parseDefinitions('a.yaml', `{ service: web, checks: ${check} }`, defaults).problems;
    t.true(found.length > 0, check);
    t.notRegex(found.map(formatProblem).join(), /sesame/);
  }
});

test('a TCP port on this host gets a quiet check, unless the definition says anything of checks', (t) => {
  const checked = (text: string) =>
    parseDefinitions('a.yaml', text, defaults).services[0]!.checks.map(({ target }) => target);
  const of = (port: number) => [{ kind: 'tcp', host: '', port, isQuiet: true }];
  t.deepEqual(checked('{ service: a, port: 80 }'), of(80));
  t.deepEqual(checked('{ service: a, ports: [{ name: a, port: 1 }, { name: b, port: 2, default: true }] }'), of(2));
  const mixed = '[{ name: a, port: 1, default: true }, { name: b, port: 2, protocol: tcp }]';
  t.deepEqual(checked(`{ service: a, protocol: udp, ports: ${mixed} }`), of(2));
  for (const text of [
    '{ service: a }',
    '{ service: a, port: 80, checks: [] }',
    '{ service: a, port: 80, address: 10.0.0.1 }',
    '{ service: a, port: 53, protocol: udp }',
    '{ service: a, port: 443, protocol: h3 }',
    '{ service: { name: a, port: 80 } }',
  ]) {
    t.deepEqual(checked(text), [], text);
  }
  t.deepEqual(problems('a.json', '{"service": {"name": "a", "check": null, "checks": null}}'), [], 'as in Consul');
  t.regex(problems('a.json', '{"service": "a", "checks": null}').join(), /checks: has no value/);
});
