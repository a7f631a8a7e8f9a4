// The ar format of Debian's packages (deb(5)): a magic line, then members with a header of 60
// bytes, each aligned to an even offset.

const magic = '!<arch>\n';
const headerBytes = 60;

export interface ArMember {
  readonly name: string;
  readonly content: Buffer;
}

/** `mtime`: seconds since 1970, for all members. */
export function arArchive(members: readonly ArMember[], mtime: number): Buffer {
  const parts: Buffer[] = [Buffer.from(magic)];
  for (const { name, content } of members) {
    const fields = [
      name.padEnd(16),
      String(mtime).padEnd(12),
      '0     0     100644  ',
      String(content.length).padEnd(10),
    ];
    parts.push(Buffer.from(`${fields.join('')}\`\n`), content);
    if (content.length % 2 === 1) parts.push(Buffer.from('\n'));
  }
  return Buffer.concat(parts);
}

export function arMembers(archive: Buffer): ArMember[] {
  if (archive.toString('latin1', 0, magic.length) !== magic) throw new Error('not an ar archive');
  const members: ArMember[] = [];
  for (let at = magic.length; at + headerBytes <= archive.length;) {
    const name = archive
      .toString('latin1', at, at + 16)
      .trim()
      .replace(/\/$/, '');
    const size = Number.parseInt(archive.toString('latin1', at + 48, at + 58), 10);
    const start = at + headerBytes;
    members.push({ name, content: archive.subarray(start, start + size) });
    at = start + size + (size % 2);
  }
  return members;
}
