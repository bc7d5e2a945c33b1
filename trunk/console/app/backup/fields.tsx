// The fields that name the target of automatic backups: a folder or an S3 bucket.

import { Button, Field } from '../components/controls.tsx';
import { usePod } from '../hooks/pod.ts';
import type { Backend, Bucket } from '../types.js';

type FolderProps = {
  label: string;
  hint: string;
  value: string;
  set(value: string): void;
  isFixed?: boolean;
  isOptional?: boolean;
};

/** A path that the user types, or chooses in the system's dialog. */
export function FolderField({ label, hint, value, set, isFixed, isOptional }: FolderProps) {
  const { backend, signal } = usePod();
  const choose = async () => {
    const { dir } = await backend.call('console.folder.pick', { purpose: 'backup' }, { signal });
    if (dir) set(dir);
  };
  return (
    <>
      <Field label={label} hint={hint}>
        <input
          value={value}
          placeholder="~/Backups"
          autocomplete="off"
          required={!isOptional}
          readOnly={isFixed}
          onInput={(event) => set(event.currentTarget.value)}
        />
      </Field>
      {!isFixed && (
        <div>
          <Button icon="folder" onClick={choose}>
            Choose a folder
          </Button>
        </div>
      )}
    </>
  );
}

export const expandHome = ({ home }: Backend, folder: string) =>
  folder.trim().replace(/^~(?=$|[/\\])/, (tilde) => home ?? tilde);

export const NO_BUCKET = { endpoint: '', bucket: '', region: '', keyId: '', secret: '' };

type BucketForm = typeof NO_BUCKET;

/** Empty fields are absent, so that a saved pin keeps their values. */
export function bucketOf(form: BucketForm): Bucket {
  const [endpoint, keyId, secret] = [form.endpoint.trim(), form.keyId.trim(), form.secret.trim()];
  if (Boolean(keyId) !== Boolean(secret))
    throw new Error('Enter both the access key ID and the secret key.');
  return {
    address: `s3://${form.bucket.trim().replace(/^s3:\/\//, '')}`,
    endpoint: endpoint ? endpoint.replace(/^(?!\w+:\/\/)/, 'https://') : undefined,
    region: form.region.trim() || undefined,
    credentials: keyId ? `${keyId} ${secret}` : undefined,
  };
}

/** The pod never returns a saved key, so a saved bucket's fields start empty. */
export function BucketFields({
  value,
  set,
  isSaved,
}: {
  value: BucketForm;
  set(value: BucketForm): void;
  isSaved?: boolean;
}) {
  const field = (name: keyof BucketForm, label: string, example?: string, hint?: string) => (
    <Field label={label} hint={hint}>
      <input
        type={(name === 'secret' ? 'password' : 'text') as 'text'}
        value={value[name]}
        placeholder={isSaved ? 'Unchanged' : example}
        required={!isSaved && name !== 'region'}
        readOnly={isSaved && name === 'bucket'}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        onInput={(event) => set({ ...value, [name]: event.currentTarget.value })}
      />
    </Field>
  );
  return (
    <>
      {field('endpoint', 'Server', 'https://s3.example.org')}
      <div class="columns">
        {field('bucket', 'Bucket', 'backups/ana')}
        {field('region', 'Region', 'Optional')}
      </div>
      {field('keyId', 'Access key ID')}
      {field(
        'secret',
        'Secret key',
        undefined,
        'It stays on this computer, and is never shown again.',
      )}
    </>
  );
}
