import './dav.css';
import { Button } from '../components/controls.tsx';
import { toast } from '../ui/dialog.js';

/** A value that the user enters or compares in another program. */
export function Setting({ label, value }: { label: string; value: string }) {
  const copy = () => navigator.clipboard.writeText(value).then(() => toast('Copied'));
  return (
    <div class="dav-setting">
      <div class="grow">
        <small>{label}</small>
        <output aria-label={label}>{value}</output>
      </div>
      <Button kind="quiet" label={`Copy ${label.toLowerCase()}`} onClick={copy}>
        Copy
      </Button>
    </div>
  );
}
