// Turns the command tree into completion scripts. Each follows the typed words to the current
// position. No script calls rollcall.

import type { CommandPlace, CommandTree } from './command-tree.ts';

export type Shell = 'bash' | 'zsh' | 'fish';

export const shells: readonly Shell[] = ['bash', 'zsh', 'fish'];

export function completionScript(shell: Shell, tree: CommandTree): string {
  switch (shell) {
    case 'bash':
      return bashScript(tree);
    case 'zsh':
      return zshScript(tree);
    case 'fish':
      return fishScript(tree);
  }
}

/** Words and flags consist of letters, digits and dashes, so no quoting is needed. */
function cases({ places }: CommandTree, action: (place: CommandPlace) => string): string {
  return places.map((place) => `    '${place.path}') ${action(place)} ;;`).join('\n');
}

/** Sets `place` from the typed words before the cursor; works in both shells. */
function walk({ places, valuedFlags }: CommandTree, typed: string): string {
  const paths = places.flatMap(({ path }) => (path === '' ? [] : [`'${path}'`])).join('|');
  return `  local place='' skip='' word
  for word in ${typed}; do
    if [[ -n $skip ]]; then skip=''; continue; fi
    case $word in
      ${valuedFlags.join('|')}) skip=1; continue ;;
      -*) continue ;;
    esac
    case "\${place:+$place }$word" in
      ${paths}) place="\${place:+$place }$word" ;;
      *) break ;;
    esac
  done`;
}

function bashScript(tree: CommandTree): string {
  return `# bash completion for rollcall: source <(rollcall completion bash)
_rollcall() {
${walk(tree, `"\${COMP_WORDS[@]:1:COMP_CWORD-1}"`)}
  local words='' flags=''
  case $place in
${cases(tree, ({ words, flags }) => `words='${words.join(' ')}' flags='${flags.join(' ')}'`)}
  esac
  local current=\${COMP_WORDS[COMP_CWORD]}
  if [[ $current == -* ]]; then words=$flags; fi
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -o default -F _rollcall rollcall
`;
}

function zshScript(tree: CommandTree): string {
  return `#compdef rollcall
# zsh completion for rollcall: rollcall completion zsh > "\${fpath[1]}/_rollcall"
_rollcall() {
${walk(tree, `"\${(@)words[2,CURRENT-1]}"`)}
  local -a verbs flags
  case $place in
${cases(tree, ({ words, flags }) => `verbs=(${words.join(' ')}) flags=(${flags.join(' ')})`)}
  esac
  if [[ \${words[CURRENT]} == -* ]]; then compadd -- $flags
  elif (( $#verbs )); then compadd -- $verbs
  else _files
  fi
}
if [[ $funcstack[1] == _rollcall ]]; then _rollcall; else compdef _rollcall rollcall; fi
`;
}

/** One function answers for all positions, because fish needs a second to load a rule for each flag. */
function fishScript({ places, valuedFlags }: CommandTree): string {
  const rows = places.map(
    ({ path, words, flags }) => `    case '${path}'; set verbs ${words.join(' ')}; set flags ${flags.join(' ')}`,
  );
  return `# fish completion for rollcall: rollcall completion fish | source
function __rollcall_offers
  set -l place; set -l skip; set -l verbs; set -l flags
  for word in (commandline -opc)[2..-1]
    if test -n "$skip"; set skip
    else if contains -- $word ${valuedFlags.join(' ')}; set skip 1
    else if not string match -q -- '-*' $word
      set -l next $place $word
      contains -- "$next" ${places.map(({ path }) => `'${path}'`).join(' ')}; or break
      set place $next
    end
  end
  switch "$place"
${rows.join('\n')}
  end
  if string match -q -- '-*' (commandline -ct); string join \\n -- $flags
  else if set -q verbs[1]; string join \\n -- $verbs
  else; __fish_complete_path (commandline -ct)
  end
end
complete -c rollcall -f -a '(__rollcall_offers)'
`;
}
