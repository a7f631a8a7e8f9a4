// Reads the series of one metric from Prometheus's text format. Pure.

export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** Empty if the text does not have the metric. */
export function samplesOf(text: string, name: string): Sample[] {
  const lines = [...text.matchAll(new RegExp(`^${name}(?:\\{(.*)\\})? (\\d\\S*)$`, 'gm'))];
  return lines.map(([, labels = '', value]) => {
    const pairs = [...labels.matchAll(/(?:^|,)(\w+)="((?:[^"\\]|\\.)*)"/g)];
    const unescaped = pairs.map(([, label, content]) => [label, content!.replace(/\\(["\\])/g, '$1')]);
    return { labels: Object.fromEntries(unescaped), value: Number(value) };
  });
}
