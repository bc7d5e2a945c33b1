// Linking another device to the account: show a code, then ask for its digits.

import { useState } from 'preact/hooks';
import { renderSVG } from 'uqr';
import type { LinkOptions } from '../../../../sdk/js/src/account/index.js';
import { ErrorNotice, Loading, Notice } from '../../app/components/blocks.tsx';
import { Button, Field, Form } from '../../app/components/controls.tsx';
import { useAbortable, usePod } from '../../app/hooks/pod.ts';
import { toast } from '../../app/ui/dialog.js';
import { type AccountProps, VERBATIM, serverOf, useText } from './parts.tsx';

export function LinkDevice({ account, close }: AccountProps & { close(): void }) {
  const { monitor } = usePod();
  const [step, show] = useState(<Loading />);
  const start = async (signal: AbortSignal) => {
    show(<Loading />);
    try {
      const { name } = await account.link({
        signal,
        showCode: (offer) => show(<Code {...offer} />),
        async askDigits({ name }) {
          const digits = await new Promise<string>((send) => show(<Digits {...{ name, send }} />));
          show(<Loading />);
          return digits;
        },
      });
      await monitor.refresh();
      show(
        <>
          <Notice tone="good">{name} is linked.</Notice>
          <Button kind="primary" onClick={close}>
            Done
          </Button>
        </>,
      );
    } catch (error) {
      show(<ErrorNotice error={error} retry={() => start(signal)} />);
    }
  };
  useAbortable(start, []);
  return <div class="stack">{step}</div>;
}

function Code({ code, address }: Parameters<LinkOptions['showCode']>[0]) {
  // The link opens this app, not one that the server names.
  const url = new URL(`./#link=${code}&at=${address}`, location.href).href;
  const picture = `data:image/svg+xml,${encodeURIComponent(renderSVG(url, { border: 4 }))}`;
  const copy = () => navigator.clipboard.writeText(url).then(() => toast('Copied'));
  return (
    <>
      <p>Scan this with the other device’s camera. It works once, within two minutes.</p>
      <img class="qr" src={picture} alt="The linking code as a QR code" />
      <p class="muted">Or open Rhizome there, choose to link, and enter this code.</p>
      <output class="code">{code}</output>
      <p class="muted">
        Cloud peer: {serverOf(address)}
        <br />
        Address, on a computer: {address}
      </p>
      <Button onClick={copy}>Copy code</Button>
    </>
  );
}

function Digits({ name, send }: { name: string; send(digits: string): void }) {
  const digits = useText();
  return (
    <Form submit="Approve" onSubmit={() => send(digits.value)}>
      <p>
        <strong>{name}</strong> wants to join. It will be able to read and change all your data.
      </p>
      <Field label="Six digits shown on the new device">
        <input class="digits" inputmode="numeric" pattern="\s*(\d\s*){6}" {...VERBATIM} {...digits} />
      </Field>
    </Form>
  );
}
