// Buttons that take an instance out of the answers, or the commands that do so on its host. Each
// change is confirmed first.

import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { InstanceDetails, ServiceDetails } from '../../messages.ts';
import { ask } from '../browser/server.ts';
import { agentAccess, hello } from '../browser/state.ts';
import { agentCommandNote } from '../model/agent-command.ts';
import { type OfferedAction, possibilities } from '../model/instance-actions.ts';
import { line } from '../model/shown-text.ts';
import { Command } from './command.tsx';

export interface ActionsProps {
  readonly service: string;
  readonly instance: InstanceDetails;
  readonly may: ServiceDetails['may'];
}

export function Actions({ service, instance, may }: ActionsProps) {
  if (hello.value === undefined) return null;
  const { actions, commands } = possibilities(hello.value, service, instance, agentAccess.value, may);
  if (actions.length + commands.length === 0) return null;
  return (
    <ConfirmedActions actions={actions}>
      {commands.length === 0 ? null : (
        <details>
          <summary>Maintenance or removal: on {line(instance.node)}</summary>
          <p class="note">The page of that host has buttons for both. {agentCommandNote(agentAccess.value)}</p>
          {commands.map((command) => (
            <Command key={command} text={command} />
          ))}
        </details>
      )}
    </ConfirmedActions>
  );
}

interface ConfirmedActionsProps {
  readonly actions: readonly OfferedAction[];
  readonly children?: ComponentChildren;
}

export function ConfirmedActions({ actions, children }: ConfirmedActionsProps) {
  const [chosen, choose] = useState<OfferedAction | undefined>(undefined);
  const [problem, setProblem] = useState('');
  const box = useRef<HTMLDivElement>(null);
  const hasChosen = useRef(false);
  hasChosen.current ||= chosen !== undefined;
  useEffect(() => {
    // The button that had the focus is gone: the keyboard goes on with what replaced it.
    if (document.activeElement !== document.body || !hasChosen.current) return;
    box.current?.querySelector<HTMLElement>(chosen?.isFinal ? '[type="button"]' : 'input, button')?.focus();
  }, [chosen]);
  const run = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const reason = new FormData(event.currentTarget as HTMLFormElement).get('reason');
    const { method, path } = chosen!;
    try {
      await ask(reason === null ? path : `${path}&reason=${encodeURIComponent(String(reason))}`, { method });
      choose(undefined);
      setProblem('');
    } catch (error) {
      setProblem(error instanceof Error ? error.message : String(error));
    }
  };
  return (
    <div ref={box} class="actions">
      {chosen === undefined ? (
        actions.map((action) => (
          <button key={action.name} type="button" onClick={() => choose(action)}>
            {action.name}…
          </button>
        ))
      ) : (
        <form onSubmit={(event) => void run(event)}>
          {chosen.takesReason === true ? (
            <input name="reason" aria-label="Reason" placeholder="Reason, for others" autocomplete="off" />
          ) : null}
          <button type="submit" class={chosen.isFinal === true ? 'final' : ''}>
            {line(chosen.confirm)}
          </button>
          <button type="button" onClick={() => choose(undefined)}>
            Cancel
          </button>
        </form>
      )}
      {problem === '' ? null : (
        <p class="wrong" role="alert">
          {line(problem)}
        </p>
      )}
      {children}
    </div>
  );
}
