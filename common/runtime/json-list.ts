// A long list as JSON, without its objects or its text ever being in memory as a whole. What outlives two collections
// of the young generation costs a collection of the whole heap, which takes longer than the answer itself.

const rowsPerPart = 500;

export function jsonList<Row>(rows: readonly Row[], shapeOf: (row: Row) => unknown): Buffer {
  if (rows.length <= rowsPerPart) return Buffer.from(JSON.stringify(rows.map(shapeOf)));
  const parts: Buffer[] = [];
  for (let start = 0; start < rows.length; start += rowsPerPart) {
    const text = JSON.stringify(rows.slice(start, start + rowsPerPart).map(shapeOf));
    parts.push(Buffer.from(`${start === 0 ? '[' : ','}${text.slice(1, -1)}`));
  }
  return Buffer.concat([...parts, Buffer.from(']')]);
}
