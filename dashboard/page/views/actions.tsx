// Buttons that take an instance out of the answers, or the commands that do so on its host. Each
// change is confirmed first.

import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { InstanceDetails, ServiceDetails } from '../../messages.ts';
import { linkTo } from '../browser/address.ts';
import { useChange } from '../browser/change.ts';
import { agentAccess, hello, nodes } from '../browser/state.ts';
import { agentCommandNote } from '../model/agent-command.ts';
import { lastInstanceText, type OfferedAction, possibilities } from '../model/instance-actions.ts';
import { line } from '../model/shown-text.ts';
import { Command } from './command.tsx';
import { Cancel, Confirm } from './confirm.tsx';

export interface ActionsProps {
  readonly details: ServiceDetails;
  readonly instance: InstanceDetails;
}

export function Actions({ details: { available, may, name: service }, instance }: ActionsProps) {
  if (hello.value === undefined) return null;
  const isOfNode = instance.state === 'draining' && nodes.value.get(instance.node)?.isDrained;
  const allowed = isOfNode ? { remove: hello.value.mayWrite, ...may, drain: false } : may;
  const { actions, commands } = possibilities(hello.value, service, instance, agentAccess.value, allowed);
  if (actions.length + commands.length === 0 && !isOfNode) return null;
  return (
    <ConfirmedActions actions={actions} lastOf={instance.isAvailable && available === 1 ? [service] : []}>
      {isOfNode ? (
        <p class="note">
          <a class="link" href={linkTo({ view: 'nodes', item: instance.node })}>
            Its whole node is drained.
          </a>
        </p>
      ) : null}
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
  /** The services that have no available instance besides the subject. */
  readonly lastOf: readonly string[];
  readonly children?: ComponentChildren;
}

export function ConfirmedActions({ actions, children, lastOf }: ConfirmedActionsProps) {
  const [chosenPath, choose] = useState<string | undefined>(undefined);
  // The question ends when somebody else has done the same.
  const chosen = actions.find(({ path }) => path === chosenPath);
  const { isBusy, problem, send } = useChange(chosenPath);
  const question = useRef<HTMLFormElement>(null);
  useEffect(() => {
    if (chosen !== undefined) question.current?.querySelector<HTMLElement>('input, [type="button"]')?.focus();
    else if (chosenPath !== undefined) choose(undefined);
  }, [chosen?.path]);
  const run = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const reason = new FormData(event.currentTarget as HTMLFormElement).get('reason');
    const { method, path } = chosen!;
    if (await send(reason === null ? path : `${path}&reason=${encodeURIComponent(String(reason))}`, method))
      choose(undefined);
  };
  const warning = chosen === undefined || chosen.isUndo ? '' : lastInstanceText(lastOf);
  return (
    <div class="actions">
      {chosen === undefined ? (
        actions.map((action) => (
          <button key={action.name} type="button" onClick={() => choose(action.path)}>
            {action.name}…
          </button>
        ))
      ) : (
        <form ref={question} aria-label={line(chosen.effect)} onSubmit={(event) => void run(event)}>
          <p>{line(chosen.effect)}</p>
          {warning === '' ? null : (
            <p class="wrong" role="alert">
              {warning}
            </p>
          )}
          {chosen.takesReason === true ? (
            <input name="reason" aria-label="Reason" placeholder="Reason, for others" autocomplete="off" />
          ) : null}
          <Confirm look={chosen.isFinal || warning !== '' ? 'final' : undefined} isBusy={isBusy}>
            {line(chosen.confirm)}
          </Confirm>
          <Cancel isBusy={isBusy} onClick={() => choose(undefined)} />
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
