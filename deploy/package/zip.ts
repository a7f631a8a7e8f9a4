// Reads a member of a ZIP archive that is stored without compression, as those of conda's packages
// are.

const localHeader = Buffer.from('PK\x03\x04', 'latin1');
const at = { method: 8, size: 18, nameLength: 26, extraLength: 28, name: 30 };

/** The first member whose name begins with `prefix`. Throws if there is none. */
export function storedMember(archive: Buffer, prefix: string): Buffer {
  let header = 0;
  while (archive.subarray(header, header + localHeader.length).equals(localHeader)) {
    if (archive.readUInt16LE(header + at.method) !== 0) throw new Error('the archive has a compressed member');
    const nameEnd = header + at.name + archive.readUInt16LE(header + at.nameLength);
    const start = nameEnd + archive.readUInt16LE(header + at.extraLength);
    const end = start + archive.readUInt32LE(header + at.size);
    if (archive.toString('utf8', header + at.name, nameEnd).startsWith(prefix)) return archive.subarray(start, end);
    header = end;
  }
  throw new Error(`the archive has no member ${prefix}…`);
}
