// Shows the recovery words, and erases them once the user has a copy.

import { useMemo, useState } from 'preact/hooks';
import { Loaded, Notice, Page } from '../../app/components/blocks.tsx';
import { Button, Field, Form } from '../../app/components/controls.tsx';
import { useLoad } from '../../app/hooks/load.ts';
import { usePod } from '../../app/hooks/pod.ts';
import { saveFile } from '../../app/ui/files.js';
import { type AccountProps, VERBATIM, useText } from './parts.tsx';

type Props = AccountProps & { onChecked(words: string[]): void };

export function RecoveryWords({ account, server, onChecked }: Props & { server: string }) {
  const kit = useLoad(() => account.kit(), []);
  const [isSaved, setSaved] = useState(false);
  const step = (words: string[]) =>
    isSaved ? (
      <Check account={account} words={words} onChecked={onChecked} back={() => setSaved(false)} />
    ) : (
      <Sheet words={words} server={server} next={() => setSaved(true)} />
    );
  return (
    <Page
      title="Save your recovery words"
      subtitle="If you lose this device, they get your data back. Nobody can reset them for you."
    >
      <Loaded state={kit}>{step}</Loaded>
    </Page>
  );
}

function Sheet({ words, server, next }: { words: string[]; server: string; next(): void }) {
  const app = new URL('./', location.href).href;
  const help = `To get back in, open ${app} and choose “Sign in”. Your server is ${server}.`;
  const text = `Rhizome recovery words\n\n${words.join(' ')}\n\n${help}\n`;
  return (
    <>
      <Notice tone="warn">
        Anyone with these words can read your data. Keep them safe, away from this device.
      </Notice>
      <ol class="words" translate={false}>
        {words.map((word, at) => (
          <li key={at}>{word}</li>
        ))}
      </ol>
      <p class="muted">{help}</p>
      <div class="actions end">
        <Button onClick={() => saveFile('rhizome-recovery-words.txt', text)}>Save as file</Button>
        <Button kind="primary" onClick={next}>
          I have saved them
        </Button>
      </div>
    </>
  );
}

function Check({ account, words, onChecked, back }: Props & { words: string[]; back(): void }) {
  const { monitor } = usePod();
  const answers = [useText(), useText(), useText()];
  // One word from each third, so that a copy that was cut off fails.
  const pick = (third: number) => Math.floor(((third + Math.random()) * words.length) / 3);
  const asked = useMemo(() => [0, 1, 2].map(pick), []);
  const confirm = async () => {
    const wrong = asked.find((at, n) => answers[n].value.trim().toLowerCase() !== words[at]);
    if (wrong !== undefined) throw new Error(`Word ${wrong + 1} does not match. Check your copy.`);
    await account.confirmKit(words);
    onChecked(words);
    await monitor.refresh();
  };
  return (
    <Form submit="Check words" onSubmit={confirm} onCancel={back}>
      <p>Type these words from your copy. After this check, the words cannot be shown again.</p>
      {asked.map((at, n) => (
        <Field key={at} label={`Word ${at + 1}`}>
          <input {...VERBATIM} {...answers[n]} />
        </Field>
      ))}
    </Form>
  );
}
