// The field in which a value is typed, and the script that it needs (browser/key-editor.ts).

import { signal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type * as KeyEditor from '../browser/key-editor.ts';
import type { Format } from '../model/value-check.ts';

export const editorScript = signal<typeof KeyEditor | 'failed' | undefined>(undefined);

export function loadEditor(): void {
  import('../browser/key-editor.ts').then(
    (loaded) => (editorScript.value = loaded),
    () => (editorScript.value = 'failed'),
  );
}

interface KeyTextProps extends KeyEditor.EditorOptions {
  readonly script: typeof KeyEditor;
  /** Gets the editor once it is open. */
  readonly editor: { current: KeyEditor.Editor | undefined };
  readonly format: Format;
  /** It then keeps its history of changes. */
  readonly isHidden: boolean;
}

/** `text` counts only at first. */
export function KeyText(props: KeyTextProps) {
  const { editor, format, isHidden, script, text } = props;
  const host = useRef<HTMLDivElement>(null);
  const latest = useRef(props);
  latest.current = props;
  useEffect(() => {
    const onChange = (typed: string): void => latest.current.onChange(typed);
    const opened = script.openEditor(host.current!, { text, onChange, onSubmit: () => latest.current.onSubmit() });
    editor.current = opened;
    return () => opened.close();
  }, []);
  useEffect(() => editor.current?.setFormat(format), [format]);
  useEffect(() => {
    if (!isHidden) editor.current?.focus();
  }, [isHidden]);
  return <div ref={host} class="editor" hidden={isHidden} />;
}
