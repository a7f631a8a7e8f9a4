// Keys for the whole page: `/` filters, `j` and `k` or the arrows move through the list, Escape
// closes. Everything can also be reached with Tab.

import { linkTo, place } from './address.ts';

export function listenToKeys(): void {
  addEventListener('keydown', (event) => {
    const target = event.target instanceof HTMLElement ? event.target : undefined;
    const isTyping = target?.matches('input, textarea, select') === true;
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === 'Escape') {
      if (isTyping) target?.blur();
      else if (place.value.item !== '') {
        document.querySelector<HTMLElement>('.selected [data-row]')?.focus();
        location.hash = linkTo({ view: place.value.view, item: '' });
      }
      return;
    }
    const filter = document.getElementById('filter');
    if (event.key === 'ArrowDown' && target === filter) moveTo(0);
    else if (isTyping) return;
    else if (event.key === '/') filter?.focus();
    else if (event.key === 'j' || (event.key === 'ArrowDown' && rowOf(target) !== undefined)) move(1);
    else if (event.key === 'k' || (event.key === 'ArrowUp' && rowOf(target) !== undefined)) move(-1);
    else return;
    event.preventDefault();
  });
}

function rowOf(element: Element | null | undefined): number | undefined {
  const row = element?.getAttribute('data-row');
  return row == null ? undefined : Number(row);
}

function move(by: number): void {
  const current = rowOf(document.activeElement);
  moveTo(current === undefined ? 0 : current + by);
}

function moveTo(row: number): void {
  const link = document.querySelector<HTMLElement>(`[data-row="${row}"]`);
  link?.focus();
}
