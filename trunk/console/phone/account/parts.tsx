// What the account's forms share.

import { useState } from 'preact/hooks';
import type { Account } from '../../../../sdk/js/src/account/index.js';
import type { Parent } from '../../app/components/blocks.tsx';
import { Field, Form } from '../../app/components/controls.tsx';

export type AccountProps = { account: Account };

export const VERBATIM = { autocomplete: 'off', autocapitalize: 'off', spellcheck: false } as const;

export const serverOf = (address: string) => address.replace(/^\w+:\/\//, '');

/** The attributes of a required text field. */
export function useText(initial = '') {
  const [value, setValue] = useState(initial);
  const onInput = (event: { currentTarget: { value: string } }) =>
    setValue(event.currentTarget.value);
  return { value, onInput, required: true };
}

type KitFormProps = Parent<{
  submit: string;
  kind?: 'danger';
  onSubmit: (kit: string) => unknown;
  onCancel: () => unknown;
}>;

/** A form that also asks for the recovery words or a passkey. */
export function KitForm({ onSubmit, children, ...form }: KitFormProps) {
  const [method, words] = [useText('words'), useText()];
  const isTyped = method.value === 'words';
  return (
    <Form {...form} onSubmit={() => onSubmit(isTyped ? words.value.trim() : 'passkey')}>
      {children}
      <Field label="Confirm it is you with">
        <select {...method}>
          <option value="words">Your recovery words</option>
          <option value="passkey">A passkey</option>
        </select>
      </Field>
      {isTyped && (
        <Field label="Recovery words" hint="All 24, in order.">
          <textarea rows={4} {...VERBATIM} {...words} />
        </Field>
      )}
    </Form>
  );
}
