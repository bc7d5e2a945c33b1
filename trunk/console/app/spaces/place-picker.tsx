import { useState } from 'preact/hooks';
import { Loaded } from '../components/blocks.tsx';
import { Dom, mount } from '../components/bridge.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { enterSpace } from '../model/spaces.js';
import { listPlaces } from '../share/places.ts';
import type { Context } from '../types.js';
import type { Child } from '../ui/dom.js';

type View = (context: Context) => Child;

/** Shows `view` for the private data, or for the space that the user selects. */
export const byPlace = (context: Context, view: View) => mount(context, <Picker view={view} />);

function Picker({ view }: { view: View }) {
  const { backend } = usePod();
  const [id, setId] = useState('');
  return (
    <>
      <Loaded state={useLoad(() => listPlaces(backend), [])}>
        {({ places }) =>
          places.length > 1 && (
            <select aria-label="Show" onChange={(event) => setId(event.currentTarget.value)}>
              {places.map(({ space }) => (
                <option key={space?.id} value={space?.id ?? ''}>
                  {space ? `Shared · ${space.name}` : 'Private'}
                </option>
              ))}
            </select>
          )
        }
      </Loaded>
      <Dom render={(context) => view(id ? enterSpace(context, id) : context)} deps={[id]} />
    </>
  );
}
