// Reads server-sent events from a fetch response. The browser's own EventSource cannot send a token
// in a header, and does not say why it was refused.

export interface StreamEvent {
  readonly name: string;
  readonly data: string;
}

/**
 * Calls `onEvent` for each event until the stream ends, and `onLife` whenever something arrives: a
 * long event takes a while on a slow connection.
 */
export async function readEvents(
  body: ReadableStream<Uint8Array>,
  onEvent: (event: StreamEvent) => void,
  onLife: () => void = () => {},
): Promise<void> {
  const reader = body.getReader();
  const decoder = new TextDecoder();
  // Pieces are joined only when an event is complete: a long one comes in many.
  let pieces: string[] = [];
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    onLife();
    const text = decoder.decode(value, { stream: true });
    const tail = pieces.at(-1) ?? '';
    pieces.push(text);
    if (!text.includes('\n\n') && !(tail.endsWith('\n') && text.startsWith('\n'))) continue;
    const events = pieces.join('').split('\n\n');
    pieces = [events.pop() ?? ''];
    for (const event of events) onEvent(parse(event));
  }
}

function parse(text: string): StreamEvent {
  const fields = text.split('\n').map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 2)]);
  const fieldOf = (name: string): string => fields.find(([field]) => field === name)?.[1] ?? '';
  return { name: fieldOf('event'), data: fieldOf('data') };
}
