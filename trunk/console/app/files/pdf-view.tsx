// A PDF file in the preview, at the page that the address names.

import { useRef, useState } from 'preact/hooks';
import { Empty, ErrorNotice, Loading } from '../components/blocks.tsx';
import { Field, Form } from '../components/controls.tsx';
import { useLoad } from '../hooks/load.ts';
import { useRoute } from '../hooks/pod.ts';
import { showPdf } from '../pdf/load.ts';

export function PdfView({ file }: { file: Blob }) {
  const container = useRef<HTMLDivElement>(null);
  const [password, setPassword] = useState<string>();
  const page = Number(useRoute().params.get('page'));
  const { loading, error } = useLoad(
    async (signal) => container.current && showPdf(container.current, file, { page, password, signal }),
    [file, password],
  );
  // In the reader, the arrow keys scroll instead of choosing another file.
  const onKeyDown = (event: KeyboardEvent) => event.key.startsWith('Arrow') && event.stopPropagation();
  return (
    <div onKeyDown={onKeyDown}>
      {loading && <Loading />}
      {error !== undefined && <Failure {...{ error, password, setPassword }} />}
      <div ref={container} />
    </div>
  );
}

type FailureProps = { error: unknown; password?: string; setPassword(password: string): void };

function Failure({ error, password, setPassword }: FailureProps) {
  const field = useRef<HTMLInputElement>(null);
  const name = error instanceof Error ? error.name : '';
  if (name === 'PasswordException') {
    const hint = password === undefined ? 'This PDF is protected.' : 'That password is wrong.';
    return (
      <Form submit="Open" onSubmit={() => setPassword(field.current?.value ?? '')}>
        <Field label="Password" hint={hint}>
          <input ref={field} type="password" autocomplete="off" />
        </Field>
      </Form>
    );
  }
  if (!name.endsWith('Exception')) return <ErrorNotice error={error} />;
  return <Empty icon="notes" title="No preview" detail="This PDF is damaged. Download it to open it." />;
}
