// The list of services, worst first, with the filter above it.

import { computed } from '@preact/signals';
import { useRef } from 'preact/hooks';
import { sortedList } from '../browser/sorting.ts';
import { eventFilter, nowMs, past, place, serviceFilter, shownServices } from '../browser/state.ts';
import { isNarrow } from '../browser/width.ts';
import { parseFilter } from '../model/filter.ts';
import { hashOf } from '../model/place.ts';
import { ServiceLine } from './service-line.tsx';
import { VirtualRows } from './virtual-rows.tsx';

const filter = computed(() => parseFilter(serviceFilter.value));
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
      <FilterField found={labels.length} total={services.size} />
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
      {labels.length === 0 && serviceFilter.value.trim() !== '' ? <NothingFound /> : null}
    </section>
  );
}

/** What is not registered may have been: somebody looks for an instance that is gone. */
function NothingFound() {
  return (
    <p class="note">
      Nothing that is registered matches.{' '}
      <a
        class="link"
        href={hashOf({ view: 'events', item: '' })}
        onClick={() => {
          eventFilter.value = serviceFilter.value;
          serviceFilter.value = '';
        }}
      >
        Look for it in the events
      </a>
    </p>
  );
}

/** Whether a user moves through the list with the keyboard. */
function hasFocus(table: HTMLElement): boolean {
  return table.querySelector(':focus-visible') !== null;
}

function FilterField({ found, total }: { readonly found: number; readonly total: number }) {
  const field = useRef<HTMLInputElement>(null);
  const { problem } = filter.value;
  return (
    <search class="filter">
      <input
        ref={field}
        id="filter"
        type="search"
        aria-label="Filter services"
        aria-describedby="filter-result"
        placeholder="Filter: cart  tag:v1  node:host-3  is:failing"
        autocomplete="off"
        spellcheck={false}
        value={serviceFilter.value}
        onInput={(event) => {
          serviceFilter.value = event.currentTarget.value;
        }}
      />
      <output id="filter-result" class={problem === '' ? '' : 'wrong'}>
        {problem !== '' ? problem : serviceFilter.value.trim() === '' ? '' : `${found} of ${total}`}
      </output>
    </search>
  );
}
