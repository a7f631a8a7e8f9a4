// The button that carries out what the person has been asked about. It may appear under the pointer, or get a key
// that was meant for its predecessor, so it does nothing until somebody can have seen it, or has gone there with Tab.

import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';

/** Longer than the pause within a double click. */
const armingMs = 600;

interface ConfirmProps {
  /** Without it, the button submits its form. */
  readonly onClick?: () => void;
  readonly look?: 'main' | 'final' | undefined;
  readonly isBusy?: boolean;
  readonly children: ComponentChildren;
}

export function Confirm({ children, isBusy = false, look, onClick }: ConfirmProps): JSX.Element {
  const [isArmed, setArmed] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setArmed(true), armingMs);
    return () => clearTimeout(timer);
  }, []);
  const isReady = isArmed && !isBusy;
  return (
    <button
      type={onClick === undefined ? 'submit' : 'button'}
      class={look}
      aria-disabled={!isReady}
      onKeyUp={({ key }) => key === 'Tab' && setArmed(true)}
      onClick={(event) => (isReady ? onClick?.() : event.preventDefault())}
    >
      {children}
    </button>
  );
}

/** What has been sent cannot be taken back. */
export function Cancel({ isBusy, onClick }: Required<Pick<ConfirmProps, 'isBusy' | 'onClick'>>): JSX.Element {
  if (isBusy) return <output>Sent. Waiting for the answer…</output>;
  return (
    <button type="button" onClick={onClick}>
      Cancel
    </button>
  );
}
