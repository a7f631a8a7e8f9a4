// The text editor for values: CodeMirror, in a script that is loaded when somebody changes a key. It
// changes no character by itself: it does not indent, close brackets or replace stored line ends. It shares
// no code with the page's script, because the bundler would make a third file of that.

import { history, historyKeymap, insertNewline, standardKeymap } from '@codemirror/commands';
import { HighlightStyle, LRLanguage, syntaxHighlighting } from '@codemirror/language';
import { openSearchPanel, search, searchKeymap } from '@codemirror/search';
import { Compartment, EditorState, type Extension } from '@codemirror/state';
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from '@codemirror/view';
import { tags } from '@lezer/highlight';
import { parser as json } from '@lezer/json';
import { parser as yaml } from '@lezer/yaml';
import type { Format } from '../model/value-check.ts';

export { guessFormat, syntaxProblem } from '../model/value-check.ts';

const languages: Readonly<Record<Format, Extension>> = {
  text: [],
  JSON: LRLanguage.define({ parser: json }),
  YAML: LRLanguage.define({ parser: yaml }),
};

const colors = HighlightStyle.define([
  { tag: tags.propertyName, color: 'var(--calm)' },
  { tag: tags.string, color: 'var(--good)' },
  { tag: [tags.number, tags.bool, tags.null], color: 'var(--warning)' },
  { tag: tags.comment, color: 'var(--quiet)' },
]);

const theme = EditorView.theme({
  '&': { maxHeight: '55vh' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { font: 'inherit', overflow: 'auto' },
  '.cm-content': { minHeight: '160px', padding: '8px 0', caretColor: 'var(--ink) !important' },
  '.cm-gutters': { color: 'var(--quiet)', background: 'var(--tint)', border: 'none' },
  '.cm-panels': { color: 'var(--ink)', background: 'var(--tint)', borderColor: 'var(--line)', zIndex: 'auto' },
  '.cm-panel.cm-search': { padding: '4px 28px 4px 8px', fontFamily: 'system-ui, sans-serif' },
  '.cm-panel.cm-search label': { display: 'inline-block', fontSize: '13px' },
  '.cm-panel.cm-search [name=close]': { top: '6px', width: '24px', color: 'inherit', fontSize: '18px' },
  // It would select all matches, and the editor has only one selection.
  '.cm-search [name=select]': { display: 'none' },
  '.cm-textfield, .cm-button, .cm-button:active': {
    padding: '2px 8px',
    font: 'inherit',
    color: 'inherit',
    background: 'var(--paper)',
    border: '1px solid var(--edge)',
    borderRadius: '5px',
  },
  '.cm-search .cm-textfield': { width: 'min(33%, 180px)' },
  '.cm-search .cm-button': { fontSize: '13px' },
  '.cm-searchMatch': { background: 'none', outline: '1px solid var(--warning)' },
  '.cm-searchMatch-selected, .cm-searchMatch-selected *': { color: 'var(--paper)', background: 'var(--warning)' },
  '.cm-specialChar': { color: 'var(--bad)' },
});

export interface EditorOptions {
  readonly text: string;
  readonly onChange: (text: string) => void;
  /** Ctrl+Enter or Cmd+Enter. */
  readonly onSubmit: () => void;
}

export interface Editor {
  setFormat(format: Format): void;
  focus(): void;
  find(): void;
  close(): void;
}

export function openEditor(host: HTMLElement, { onChange, onSubmit, text }: EditorOptions): Editor {
  // There, CodeMirror uses constructed style sheets. The Content-Security-Policy forbids a <style>.
  const root = host.shadowRoot ?? host.attachShadow({ mode: 'open' });
  // If all lines end with CRLF, new ones do too. Any other CR is a character that the editor shows.
  const isCrlf = text.includes('\r\n') && !/(^|[^\r])\n/.test(text);
  const inside = (outer: string): string => (isCrlf ? outer.replaceAll('\r\n', '\n') : outer);
  const outside = (inner: string): string => (isCrlf ? inner.replaceAll('\n', '\r\n') : inner);
  const language = new Compartment();
  const submit = (): boolean => {
    onSubmit();
    return true;
  };
  const view = new EditorView({
    root,
    parent: root,
    doc: inside(text),
    extensions: [
      EditorState.lineSeparator.of('\n'),
      // Pasted lines end like those that are there, if they all end alike.
      EditorView.clipboardInputFilter.of((pasted, { doc }) =>
        isCrlf || (doc.lines > 1 && !doc.toString().includes('\r')) ? pasted.replaceAll('\r\n', '\n') : pasted,
      ),
      EditorView.domEventHandlers({ beforeinput: replaceSelection }),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ 'aria-label': 'Value', tabindex: '0' }),
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (docChanged) onChange(outside(state.doc.toString()));
      }),
      // Tab is not among them, so it leaves the editor.
      keymap.of([
        { key: 'Enter', run: insertNewline, shift: insertNewline },
        { key: 'Mod-Enter', run: submit },
        ...standardKeymap,
        ...historyKeymap,
        ...searchKeymap,
      ]),
      history(),
      search({ top: true, literal: true }),
      lineNumbers(),
      highlightSpecialChars({ addSpecialChars: /[\u00a0\u061c\u202a-\u202e\u2066-\u2069]/ }),
      syntaxHighlighting(colors),
      language.of([]),
      theme,
    ],
  });
  // The page's shortcuts cannot see that somebody types in a shadow root.
  view.dom.addEventListener('keydown', (event) => event.stopPropagation());
  return {
    setFormat: (format) => view.dispatch({ effects: language.reconfigure(languages[format]) }),
    focus: () => view.focus(),
    find: () => void openSearchPanel(view),
    close: () => view.destroy(),
  };
}

/** A browser that replaces a selection by itself keeps its colors in an inline style, which the page forbids. */
function replaceSelection({ data, inputType }: InputEvent, view: EditorView): boolean {
  if (inputType !== 'insertText' || data === null || view.state.selection.main.empty) return false;
  view.dispatch(view.state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true });
  return true;
}
