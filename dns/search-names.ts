// Recognizes the names that a search domain has produced. With `search service.rollcall.internal`, a
// lookup of `github.com` asks for the tag `github` of the service `com`, which nobody has meant. Pure.

/** Common top-level domains, and the last labels of private names. */
const lastLabels = new Set(
  `com net org edu gov mil int arpa info biz io co ai app dev cloud tech xyz me tv cc sh gg so to ly run site online
  aws goog google microsoft azure us uk eu de fr nl be ch at it es pt se no dk fi pl cz ru ua tr il in cn jp kr tw hk
  sg au nz ca br ar mx za ie internal local localdomain localhost lan home corp intranet private test example invalid
  consul rollcall service node query instance svc cluster default`.split(/\s+/),
);

/** Systems look these up by themselves. */
const probedNames = new Set(['localhost', 'wpad', 'isatap', 'metadata', 'instance-data']);

/** For a name that has no instance. */
export function isSearched(service: string, tag: string | undefined): boolean {
  if (tag === undefined) return probedNames.has(service);
  return tag.includes('.') || lastLabels.has(service);
}
