import { Field } from '../components/controls.tsx';

type Props = { hint?: string; onInput: (words: string) => void };

export const WordsField = ({ hint = 'The 24 words, or the code, from your recovery kit.', onInput }: Props) => (
  <Field label="Recovery words" hint={hint}>
    <textarea
      required
      rows={5}
      autocomplete="off"
      autocapitalize="off"
      spellcheck={false}
      onInput={(event) => onInput(event.currentTarget.value.trim())}
    />
  </Field>
);
