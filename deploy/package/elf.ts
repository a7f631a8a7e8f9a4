// Makes Linux programs and libraries (ELF files) smaller, as strip(1) does.

const elf64LittleEndian = '7f454c460201';
const at = { programHeaders: 32, sectionHeaders: 40, headerSize: 54, headerCount: 56, sectionCount: 60, names: 62 };

interface Segment {
  readonly offset: number;
  readonly length: number;
}

/**
 * Removes the symbol table: Node.js contains 18 MB of it. The sections at the end of a file are for
 * linkers and debuggers; the system loads segments.
 */
export function stripped(program: Buffer): Buffer {
  const segments = segmentsOf(program);
  const headersEnd =
    Number(program.readBigUInt64LE(at.programHeaders)) + program.readUInt16LE(at.headerSize) * segments.length;
  const end = Math.max(headersEnd, ...segments.map(({ offset, length }) => offset + length));
  const result = Buffer.from(program.subarray(0, end));
  result.writeBigUInt64LE(0n, at.sectionHeaders);
  result.writeUInt16LE(0, at.sectionCount);
  result.writeUInt16LE(0, at.names);
  return result;
}

function segmentsOf(file: Buffer): Segment[] {
  if (file.toString('hex', 0, 6) !== elf64LittleEndian) throw new Error('not a 64-bit ELF file');
  const first = Number(file.readBigUInt64LE(at.programHeaders));
  const size = file.readUInt16LE(at.headerSize);
  return Array.from({ length: file.readUInt16LE(at.headerCount) }, (_, index) => {
    const header = first + index * size;
    const numberAt = (offset: number): number => Number(file.readBigUInt64LE(header + offset));
    return { offset: numberAt(8), length: numberAt(32) };
  });
}
