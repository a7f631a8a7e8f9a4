// The formats of the `service` verbs: columns for people, JSON for scripts, a boxed table. The JSON
// field names are our own.

import { columns } from './format/columns.ts';
import { textTable } from './format/text-table.ts';
import { unsupported } from './printers/printer.ts';
import type { Session } from './session.ts';

export interface ServiceOutput {
  readonly header: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** The output of `-w json`, on one line. */
  readonly json: unknown;
}

export function printService(session: Session, { header, rows, json }: ServiceOutput): void {
  switch (session.printer.format) {
    case 'simple':
      session.out.write(columns(header, rows));
      break;
    case 'table':
      session.out.write(textTable(header, rows));
      break;
    case 'json':
      session.out.write(`${JSON.stringify(json)}\n`);
      break;
    case 'fields':
      unsupported('fields')();
  }
}
