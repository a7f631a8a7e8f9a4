// The chosen node of the map in words: what depends on it, and what it uses. It says everything that
// the arrows say, for those who cannot see them, and lists what the drawing has no room for.

import type { ComponentChildren, JSX } from 'preact';
import type { Listed, MapNode, Neighborhood, Relation, ServiceMap } from '../../usage/usage-messages.ts';
import { linkTo } from '../browser/address.ts';
import type { Loaded } from '../browser/loaded.ts';
import { services } from '../browser/state.ts';
import { errorsSentence } from '../model/errors-text.ts';
import { admissionWords, faceOf } from '../model/map-nodes.ts';
import { line, short } from '../model/shown-text.ts';
import { counted, namesText, nodeText, servicesText } from '../model/usage-text.ts';
import { StateWord } from './marks.tsx';
import { Nothing, Unknown } from './notes.tsx';

interface MapDetailsProps {
  readonly id: string;
  readonly loaded: Loaded<ServiceMap>;
}

export function MapDetails({ id, loaded }: MapDetailsProps): JSX.Element {
  const neighborhood = loaded.data?.neighborhood;
  const node = neighborhood?.node;
  const row = services.value.get(id);
  const title =
    node === undefined ? line(id) : node.kind === 'hosts' ? counted(node.hosts.total, 'host') : nodeText(node);
  return (
    <aside class="details" aria-label={`Dependencies of ${title}`}>
      <header>
        <h2>
          <bdi>{title}</bdi>
        </h2>
        <a class="close" href={linkTo({ view: 'map', item: '' })}>
          Whole map
        </a>
      </header>
      {node !== undefined ? (
        <Summary node={node} />
      ) : loaded.data !== undefined ? (
        <Nothing none="No use of this name is known." what="uses" />
      ) : loaded.problem === '' ? (
        <Unknown of={loaded} />
      ) : null}
      {row === undefined && node?.kind !== 'alias' ? null : (
        <p class="note">
          <a class="link" href={linkTo({ view: 'services', item: id })}>
            {row === undefined ? 'Its callers' : 'Instances, traffic and callers'}
          </a>
        </p>
      )}
      {neighborhood === undefined ? null : <Relations key={id} neighborhood={neighborhood} />}
    </aside>
  );
}

function Summary({ node }: { readonly node: MapNode }) {
  if (node.kind === 'hosts') {
    return (
      <p>
        <bdi>{namesText(node.hosts)}</bdi>, running <bdi>{servicesText(node)}</bdi>.
      </p>
    );
  }
  const row = services.value.get(node.id);
  const { mark, text } = faceOf(node, services.value);
  return (
    <>
      <p>
        {mark === undefined ? text : <StateWord state={mark} word={text} />}
        {row === undefined ? null : <small> · {`${row.answered} of ${row.total} available`}</small>}
        {row !== undefined || node.nearest === undefined ? null : (
          <small>
            {' '}
            · the nearest is <bdi>{line(node.nearest)}</bdi>
          </small>
        )}
      </p>
      {row?.aliases === undefined ? null : (
        <p class="note">With the callers of its aliases: {row.aliases.map(line).join(', ')}</p>
      )}
      {row?.errors === undefined ? null : <p class="wrong">{errorsSentence(row)}.</p>}
    </>
  );
}

function Relations({ neighborhood }: { readonly neighborhood: Neighborhood }) {
  const { callingHosts, direct, indirect, judged, node, uses } = neighborhood;
  const dependent = ({ isCertain, node: other, through }: Relation) => (
    <Related key={other.id} node={other}>
      {isCertain ? 'depends' : 'may depend'}
      {through === undefined ? '' : ` through ${short(through, 40)}`}
    </Related>
  );
  const isGuessed = [direct, indirect, uses].some(({ first }) => first.some(({ isCertain }) => !isCertain));
  return (
    <>
      {judged === undefined ? null : (
        <Part
          title="Its intention"
          list={judged}
          empty="It allows nobody."
          item={({ admission, advice, node: caller }) => (
            <Related key={caller.id} node={caller} advice={advice}>
              {admissionWords[admission]}
            </Related>
          )}
        />
      )}
      {node.kind === 'hosts' || node.kind === 'source' ? null : (
        <>
          <Part title="Depends on it directly" list={direct} item={dependent} empty="No service is known to." />
          <Part title="Depends on it indirectly" list={indirect} item={dependent} />
          <Part
            title="Hosts that use it"
            list={callingHosts}
            item={(group) => <Related key={group.id} node={group} />}
          />
        </>
      )}
      <Part
        title={node.kind === 'hosts' ? 'Used from there' : 'What it or its hosts use'}
        list={uses}
        item={({ isCertain, node: other }) => (
          <Related key={other.id} node={other}>
            {node.kind === 'hosts' ? '' : isCertain ? 'uses' : 'may use'}
          </Related>
        )}
      />
      {isGuessed && node.kind !== 'hosts' ? (
        <p class="note">“May”: the request comes from a host that runs the service, but the program is not known.</p>
      ) : null}
    </>
  );
}

interface PartProps<T> {
  readonly title: string;
  readonly list: Listed<T>;
  readonly item: (each: T) => JSX.Element;
  /** Without it, an empty part is left out. */
  readonly empty?: string;
}

/** Further items are behind a click, so that all parts are in view. */
const itemsShown = 8;

function Part<T>({ empty, item, list: { first, total }, title }: PartProps<T>) {
  if (total === 0 && empty === undefined) return null;
  const rest = first.slice(itemsShown);
  return (
    <>
      <h3>{title}</h3>
      {total === 0 ? (
        <p class="note">{empty}</p>
      ) : (
        <ul class="relations" aria-label={title}>
          {first.slice(0, itemsShown).map(item)}
        </ul>
      )}
      {rest.length === 0 ? null : (
        <details>
          <summary>{(total - itemsShown).toLocaleString('en')} more</summary>
          <ul class="relations">{rest.map(item)}</ul>
          {total > first.length ? <p class="note">Only the first {first.length} are listed.</p> : null}
        </details>
      )}
    </>
  );
}

interface RelatedProps {
  readonly node: MapNode;
  readonly advice?: string | undefined;
  readonly children?: ComponentChildren;
}

function Related({ advice, children, node }: RelatedProps) {
  const { look, mark, text } = faceOf(node, services.value);
  return (
    <li>
      <a href={linkTo({ view: 'map', item: node.id })}>
        <bdi>{nodeText(node)}</bdi>
      </a>{' '}
      {mark === undefined || look === 'plain' ? null : <StateWord state={mark} word={text} />}{' '}
      <small>
        <bdi>{children}</bdi>
      </small>
      {advice === undefined ? null : <p>To admit it: {line(advice)}</p>}
    </li>
  );
}
