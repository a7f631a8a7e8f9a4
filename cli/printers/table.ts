// `-w table`: boxed tables for members and endpoints. Nothing else has a table format, as with
// etcdctl.

import { textTable } from '../format/text-table.ts';
import { type Printer, type PrinterOptions, unsupported } from './printer.ts';
import { hashRows, healthRows, memberRows, statusRows, type Table, withReleases } from './rows.ts';

export function createTablePrinter({ out }: PrinterOptions): Printer {
  const draw = ({ header, rows }: Table): void => out.write(textTable(header, rows));
  const refuse = unsupported('table');
  return {
    format: 'table',
    get: refuse,
    put: refuse,
    del: refuse,
    txn: refuse,
    watch: refuse,
    leaseGrant: refuse,
    leaseRevoke: refuse,
    leaseKeepAlive: refuse,
    leaseTimeToLive: refuse,
    leaseList: refuse,
    memberChange: refuse,
    alarms: refuse,
    roleGet: refuse,
    roleList: refuse,
    plain: refuse,
    memberList: (response, releases) => draw(withReleases(memberRows(response), releases)),
    endpointHealth: (health) => draw(healthRows(health)),
    endpointStatus: (answers, releases) => draw(withReleases(statusRows(answers), releases)),
    endpointHashKv: (answers) => draw(hashRows(answers)),
  };
}
