// The list of services, worst first, with the filter above it.

import { computed } from '@preact/signals';
import { linkTo, place } from '../browser/address.ts';
import { sortedList } from '../browser/sorting.ts';
import { filterText, nowMs, past, shownServices } from '../browser/state.ts';
import { isNarrow } from '../browser/width.ts';
import { parseFilter } from '../model/filter.ts';
import { FilterField } from './filter-field.tsx';
import { Nothing } from './notes.tsx';
import { ServiceLine } from './service-line.tsx';
import { VirtualRows } from './virtual-rows.tsx';

const filter = computed(() => parseFilter(filterText.value));
const list = sortedList(shownServices);
const shown = computed(() => {
  const services = shownServices.value;
  const { matches } = filter.value;
  return list.labels.value.filter((label) => {
    const row = services.get(label);
    return row === undefined ? list.isHeld.value : matches(row);
  });
});
/** The end of the present minute: times in the list need not be more exact. */
const minuteMs = computed(() => (past.value === undefined ? Math.ceil(nowMs.value / 60_000) * 60_000 : undefined));

const rowHeights = { narrow: 64, wide: 40 };

export function Services() {
  const labels = shown.value;
  const isSplit = place.value.item !== '';
  const services = shownServices.value;
  return (
    <section class="services" aria-label="Services">
      <Filter found={labels.length} total={services.size} />
      <table
        aria-label="Services, worst first"
        aria-rowcount={labels.length + 1}
        class={`table ${isSplit ? 'split' : ''} ${past.value === undefined ? '' : 'past'}`}
        onPointerEnter={(event) => {
          list.isHeld.value = event.pointerType === 'mouse';
        }}
        onPointerLeave={(event) => {
          list.isHeld.value = hasFocus(event.currentTarget);
        }}
        onFocusIn={(event) => {
          list.isHeld.value ||= hasFocus(event.currentTarget);
        }}
        onFocusOut={(event) => {
          const isInside = event.currentTarget.contains(event.relatedTarget as Node | null);
          if (!isInside && !event.currentTarget.matches(':hover')) list.isHeld.value = false;
        }}
      >
        <thead>
          <tr class="row head">
            <th scope="col">Service</th>
            <th scope="col">State</th>
            <th scope="col" class="number" title="Instances that clients get when they look for the service">
              Available
            </th>
            <th scope="col">Instances</th>
            <th scope="col" class="hour">
              Last hour
            </th>
            <th scope="col" class="number">
              Changed
            </th>
            <th scope="col">Tags</th>
          </tr>
        </thead>
        <VirtualRows
          count={labels.length}
          rowHeight={isNarrow.value ? rowHeights.narrow : rowHeights.wide}
          row={(index, top) => {
            const label = labels[index]!;
            return (
              <ServiceLine
                key={label}
                index={index}
                top={top}
                label={label}
                row={services.get(label)}
                isSelected={place.value.item === label}
                minuteMs={minuteMs.value}
              />
            );
          }}
        />
      </table>
      {labels.length === 0 && filterText.value.trim() !== '' ? <NothingFound /> : null}
    </section>
  );
}

/** What is not registered may have been: somebody looks for an instance that is gone. */
function NothingFound() {
  return (
    <>
      <Nothing none="Nothing that is registered matches." what="services" />
      <a class="link" href={linkTo({ view: 'events', item: '', filter: filterText.value })}>
        Look for it in the events
      </a>
    </>
  );
}

/** Whether a user moves through the list with the keyboard. */
function hasFocus(table: HTMLElement): boolean {
  return table.querySelector(':focus-visible') !== null;
}

function Filter({ found, total }: { readonly found: number; readonly total: number }) {
  const { problem } = filter.value;
  return (
    <search class="filter">
      <FilterField
        aria-label="Filter services"
        aria-describedby="filter-result"
        placeholder="Filter: cart  tag:v1  node:host-3  is:failing"
      />
      <output id="filter-result" class={problem === '' ? '' : 'wrong'}>
        {problem !== '' ? problem : filterText.value.trim() === '' ? '' : `${found} of ${total}`}
      </output>
    </search>
  );
}
