// `node dist/test/bench/plot-fleet.js FILE… > docs/fleet.svg` draws the runs that the fleet suite has
// appended to these files with `--json`. fleet/plot.ts decides what the picture shows.

import { readFileSync } from 'node:fs';
import { fleetPlot } from './fleet/plot.ts';

const lines = process.argv.slice(2).flatMap((file) => readFileSync(file, 'utf8').match(/.+/g) ?? []);
process.stdout.write(fleetPlot(lines.map((line) => JSON.parse(line))));
