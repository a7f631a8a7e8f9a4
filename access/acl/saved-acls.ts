// The ACLs in the data directory, so that a process that starts without its cluster enforces the last ones
// that it knew. The file exists only while ACLs are on, so one that cannot be read denies everything.

import { join } from 'node:path';
import * as v from 'valibot';
import type * as field from '../../common/records/fields.ts';
import type { Disk } from '../../common/runtime/disk/disk.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { parseJson } from '../../common/runtime/json-in.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { AclTable, aclRowSchema } from './acl-table.ts';

const format = 1;
/** The pause after a save grows with the file. */
const savedBytesPerMs = 2_000;

export interface SavedAclsOptions extends RoleEnvironment {
  readonly dataDir: string;
  readonly disk: Pick<Disk, 'read' | 'replace' | 'remove' | 'makeDirectory'>;
}

export interface Saved {
  readonly table: AclTable;
  /** Absent in the files of 0.3.0. */
  readonly defaultToken?: DefaultToken | undefined;
}

/** The token of clients that have none. */
export const defaultTokenSchema = v.object({
  digest: v.string(),
  /** Greater than the indexes that these clients got with another token. */
  sinceRevision: v.number(),
});
export type DefaultToken = field.Value<typeof defaultTokenSchema>;

const savedFile = v.object({
  format: v.number(),
  rows: v.array(aclRowSchema),
  defaultToken: v.optional(defaultTokenSchema),
});

export class SavedAcls {
  readonly #options: SavedAclsOptions;
  readonly #path: string;
  #hasFile = false;
  #unsaved: Saved | undefined;
  readonly #task: Task;

  constructor(options: SavedAclsOptions) {
    this.#options = options;
    this.#path = join(options.dataDir, 'acls.json');
    const fields = { path: this.#path, consequence: 'a restart would use older ones' };
    this.#task = new Task(options, { name: 'save the ACLs', fields, run: () => this.#write() });
  }

  /** Undefined if ACLs were off. */
  async read(): Promise<Saved | 'unreadable' | undefined> {
    try {
      const saved = parseJson(savedFile, await this.#options.disk.read(this.#path));
      const table = new AclTable(saved.rows);
      if (saved.format !== format || table.mode === undefined) throw new Error('its format is unknown');
      this.#hasFile = true;
      return { table, defaultToken: saved.defaultToken };
    } catch (error) {
      if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
      this.#hasFile = true;
      const fields = { path: this.#path, error: messageOf(error) };
      this.#options.log.error('cannot read the saved ACLs; requests are refused until the cluster answers', fields);
      return 'unreadable';
    }
  }

  /** The table may change until it is saved. */
  save(saved: Saved): void {
    this.#unsaved = saved;
    this.#task.want();
  }

  close(): Promise<void> {
    return this.#task.finish();
  }

  async #write(): Promise<void> {
    const saved = this.#unsaved;
    this.#unsaved = undefined;
    if (saved === undefined) return;
    await this.#replace(saved).catch((error: unknown) => {
      this.#unsaved ??= saved;
      throw error;
    });
  }

  async #replace({ defaultToken, table }: Saved): Promise<void> {
    const { dataDir, disk } = this.#options;
    const isOn = (table.mode ?? 'off') !== 'off';
    const text = isOn ? JSON.stringify({ format, rows: table.rows(), defaultToken }) : '';
    if (isOn) {
      this.#hasFile = true;
      await disk.makeDirectory(dataDir);
      await disk.replace(this.#path, text);
    } else if (this.#hasFile) {
      await disk.remove(this.#path);
      this.#hasFile = false;
    }
    this.#task.rest(text.length / savedBytesPerMs);
  }
}
