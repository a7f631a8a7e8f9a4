// Our block in the configuration of CoreDNS, between two comments that name its Service. Pure. The
// rest of the text stays as it is.

export interface Forwarding {
  /** `NAMESPACE/NAME`. */
  readonly service: string;
  readonly domains: readonly string[];
  /** The cluster IP of the Service. */
  readonly address: string;
}

const marksOf = (service: string): readonly [string, string] => [
  `# BEGIN rollcall ${service}\n`,
  `# END rollcall ${service}\n`,
];

/** The text before and after the block. Throws if only one of the marks is left. */
function around(text: string, service: string): readonly [string, string] {
  const [begin, end] = marksOf(service);
  // An editor may have dropped the last line break.
  const whole = text === '' || text.endsWith('\n') ? text : `${text}\n`;
  const [from, to] = [whole.indexOf(begin), whole.indexOf(end)];
  if (from < 0 && to < 0) return [whole, ''];
  if (from < 0 || to < from) throw new Error(`"${begin.trim()}" and "${end.trim()}" are not a pair; remove that block`);
  return [whole.slice(0, from), whole.slice(to + end.length)];
}

export function withoutForwarding(text: string, service: string): string {
  const rest = around(text, service).join('');
  return rest.trimEnd() === text.trimEnd() ? text : rest;
}

export function withForwarding(text: string, { address, domains, service }: Forwarding): string {
  const [begin, end] = marksOf(service);
  const [before, after] = around(text, service);
  // Without `cache`, each answer has a new order.
  const block = `${domains.map((domain) => `${domain}:53`).join(' ')} {\n    errors\n    forward . ${address}\n}\n`;
  return before + begin + block + end + after;
}

/** The zones of the server blocks on port 53, in lower case and without their last dot. */
export function zonesIn(text: string): string[] {
  const zones: string[] = [];
  let depth = 0;
  for (const word of text.replace(/#.*/g, '').split(/[\s,]+/)) {
    if (word === '{') depth++;
    else if (word === '}') depth--;
    else if (depth === 0)
      zones.push(...(/^(?:dns:\/\/)?([\w.-]+?)\.?(?::53)?$/.exec(word.toLowerCase())?.slice(1) ?? []));
  }
  return zones;
}

/** k3s and AKS overwrite their Corefile, and import the server blocks of another ConfigMap. */
export function importsCustomServers(corefile: string): boolean {
  return corefile.split('\n').some((line) => {
    const [directive, pattern, ...rest] = line.trim().split(/\s+/);
    return directive === 'import' && rest.length === 0 && pattern?.endsWith('custom/*.server') === true;
  });
}
