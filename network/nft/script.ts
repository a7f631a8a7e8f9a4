// The beginnings of scripts for `nft -f`, which applies a script in one transaction. Pure.

/** Adding the table first makes the deletion work also if there is none. */
export function deleteTable(table: string): string {
  return `add table ${table}\ndelete table ${table}\n`;
}

/** Removes the rules. The chains stay, and so do the sets with their elements. */
export function flushTable(table: string): string {
  return `add table ${table}\nflush table ${table}\n`;
}
