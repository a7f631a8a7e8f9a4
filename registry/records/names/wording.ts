// Two sets of words for the same states. Stored texts, JSON and piped output have those that scripts depend
// on. A terminal and the dashboard have those of the manual. Only our own phrases are replaced, by the code
// that writes them, so a name or the output of a check never changes.

/** By the phrase for scripts. */
const inManual = {
  answered: 'available',
  ANSWERED: 'AVAILABLE',
  'NOT ANSWERED': 'NOT AVAILABLE',
  PASSING: 'AVAILABLE',
  'no passing instance': 'no available instance',
  'answered from': 'served from',
  'in the answers': 'clients get it',
  'not in the answers': 'clients do not get it',
  'silent agents': 'unreachable agents',
  'its agent went silent': 'its agent became unreachable',
  gone: { instance: 'expired', failedNode: 'failed', leftNode: 'left' },
  'enough is N passing': 'clients use the first of these that has N or more passing instances',
  'gone since': 'expired at',
  'gone in the last day': 'expired or deregistered in the last day',
  'has been gone since': { instance: 'has not been registered since', failedNode: 'failed at', leftNode: 'left at' },
} as const;

/** `subject` matters where scripts have one phrase for several things. Default: an instance. */
export type Wording = (phrase: keyof typeof inManual, subject?: keyof typeof inManual.gone) => string;

export const scriptWords: Wording = (phrase) => phrase;
export const manualWords: Wording = (phrase, subject = 'instance') => {
  const text = inManual[phrase];
  return typeof text === 'string' ? text : text[subject];
};

const silence = 'its agent went silent';

/** The reason of a hold, as the keeper has stored it. */
export function reasonIn(words: Wording, reason: string): string {
  return reason.startsWith(`${silence}, `) ? words(silence) + reason.slice(silence.length) : reason;
}
