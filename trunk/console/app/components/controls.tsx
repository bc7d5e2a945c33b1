// Buttons and forms. Both block repeated use while their action runs, and show its error.

import { type VNode, cloneElement } from 'preact';
import { useMemo } from 'preact/hooks';
import { useAction } from '../hooks/action.ts';
import { type Kind, showError } from '../ui/controls.js';
import type { IconName } from '../ui/icons.js';
import { ErrorNotice, Icon, type Parent } from './blocks.tsx';

/** `label` names a button that has only an icon. */
type Look = Parent<{ kind?: Kind; icon?: IconName; label?: string }>;

const attributes = ({ kind = 'secondary', label, children }: Look) => ({
  class: `button ${kind}${children ? '' : ' square'}`,
  'aria-label': label,
  title: label,
});

export function Button(props: Look & { onClick: () => unknown; disabled?: boolean }) {
  const act = async () => props.onClick();
  const { run, busy } = useAction(() => act().catch(showError));
  return (
    <button
      type="button"
      {...attributes(props)}
      disabled={props.disabled}
      aria-disabled={busy || undefined}
      onClick={run}
    >
      {props.icon && <Icon name={props.icon} />}
      {props.children}
    </button>
  );
}

export const LinkButton = (props: Look & { href: string }) => (
  <a {...attributes(props)} href={props.href}>
    {props.icon && <Icon name={props.icon} />}
    {props.children}
  </a>
);

type FieldProps = { label: string; hint?: string; children: VNode };

export function Field({ label, hint, children }: FieldProps) {
  // `useId` repeats its values in each root, and every dialog is a root.
  const id = useMemo(() => crypto.randomUUID(), []);
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {cloneElement(children, { id, 'aria-describedby': hint && `${id}-hint` })}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

type FormProps = Parent<{
  submit: string;
  kind?: Kind;
  /** Whether the form cannot be submitted yet. */
  isWaiting?: boolean;
  onSubmit: () => unknown;
  onCancel?: () => unknown;
}>;

export function Form(props: FormProps) {
  const { submit, kind = 'primary', isWaiting, onSubmit, onCancel, children } = props;
  const { run, busy, error } = useAction(onSubmit);
  const send = (event: Event) => {
    event.preventDefault();
    if (!isWaiting) run();
  };
  return (
    <form class="stack" onSubmit={send}>
      {children}
      {error !== undefined && <ErrorNotice error={error} />}
      <div class="actions end">
        {onCancel && (
          <Button kind="quiet" onClick={onCancel}>
            Cancel
          </Button>
        )}
        <button class={`button ${kind}`} aria-disabled={busy || isWaiting || undefined}>
          {submit}
        </button>
      </div>
    </form>
  );
}

type SearchBoxProps = { label: string; value: string; onInput: (value: string) => void };

export const SearchBox = ({ label, value, onInput }: SearchBoxProps) => (
  <div class="search">
    <Icon name="search" />
    <input
      type="search"
      placeholder={label}
      aria-label={label}
      value={value}
      onInput={(event) => onInput(event.currentTarget.value)}
    />
  </div>
);

/** The last step of a dialog. */
export const Done = ({ close, children }: Parent<{ close: () => void }>) => (
  <>
    {children}
    <div class="actions end">
      <Button kind="primary" onClick={close}>
        Done
      </Button>
    </div>
  </>
);
