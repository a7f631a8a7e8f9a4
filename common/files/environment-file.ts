// Reads an environment file by the rules of systemd's EnvironmentFile= (systemd.exec(5)), so that
// commands see what the units see. A `#` after a value is part of it, and `export` is not known.

export interface LineWarning {
  readonly line: number;
  readonly message: string;
}

export interface EnvironmentFile {
  readonly variables: Readonly<Record<string, string>>;
  /** Where each variable was set last. */
  readonly lines: ReadonlyMap<string, number>;
  /** Lines that do not do what they seem to. */
  readonly warnings: readonly LineWarning[];
}

/** `text` has LF as its line end. */
export function readEnvironmentFile(text: string): EnvironmentFile {
  const variables = new Map<string, string>();
  const lines = new Map<string, number>();
  const warnings: LineWarning[] = [];
  const noEffect = (line: number, why: string) => warnings.push({ line, message: `has no effect: ${why}` });
  for (let at = 0, line = 1; at < text.length;) {
    const lineEnd = text.indexOf('\n', at);
    let end = lineEnd < 0 ? text.length : lineEnd;
    const content = text.slice(at, end);
    const equals = content.indexOf('=');
    if (/^(?:[#;]|$)/.test(content.trimStart())) {
      // A comment or an empty line.
    } else if (equals < 0) {
      noEffect(line, 'it is not NAME=VALUE');
    } else {
      const name = content.slice(0, equals).trim();
      const read = readValue(text, at + equals + 1);
      end = read.end;
      if (/^[A-Za-z_]\w*$/.test(name)) {
        const earlier = lines.get(name);
        if (earlier !== undefined) noEffect(earlier, `${name} is set again in line ${line}`);
        variables.set(name, read.value);
        lines.set(name, line);
        if ((/[ \t]#/.test(read.value) && !/["']$/.test(content.trimEnd())) || /["'][ \t]#/.test(content)) {
          warnings.push({ line, message: `"#" begins no comment here: it is part of the value of ${name}` });
        }
      } else {
        noEffect(line, /^export\s/.test(name) ? 'systemd knows no "export"' : 'the name is not valid');
      }
      if (read.isOpen && end > lineEnd + 1 && lineEnd >= 0) {
        noEffect(line + 1, 'a quote in the line before is not closed, so the rest is its value');
      } else if (read.isOpen) warnings.push({ line, message: 'a quote is not closed; the file may be cut short' });
    }
    for (; at <= end; at++) if (text[at] === '\n') line++;
  }
  return { variables: Object.fromEntries(variables), lines, warnings };
}

/** Quotes count at the start of the value and after other quotes; elsewhere they are text. */
function readValue(text: string, start: number): { value: string; end: number; isOpen: boolean } {
  let value = '';
  /** Blanks that count only if more text follows. */
  let blanks = '';
  let state: 'between' | 'bare' | '"' | "'" = 'between';
  let at = start;
  for (; at < text.length; at++) {
    const character = text[at]!;
    const next = text[at + 1] ?? '\n';
    if (state === '"' || state === "'") {
      if (character === state) state = 'between';
      else if (state === '"' && character === '\\' && '"\\`$\n'.includes(next)) {
        if (next !== '\n') value += next;
        at++;
      } else value += character;
    } else if (character === '\n') break;
    else if (character === ' ' || character === '\t') blanks += state === 'bare' ? character : '';
    else if (state === 'between' && (character === '"' || character === "'")) state = character;
    else {
      state = 'bare';
      value += blanks + (character !== '\\' ? character : next === '\n' ? '' : next);
      blanks = '';
      if (character === '\\') at++;
    }
  }
  return { value, end: at, isOpen: state === '"' || state === "'" };
}
