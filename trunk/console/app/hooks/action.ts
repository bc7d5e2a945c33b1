import { useRef, useState } from 'preact/hooks';

/** Tracks a user's action. `run` ignores calls while the action runs, and never rejects. */
export function useAction<A extends unknown[]>(action: (...args: A) => unknown) {
  const [state, setState] = useState<{ busy: boolean; error?: unknown }>({ busy: false });
  const running = useRef(false);
  const run = async (...args: A) => {
    if (running.current) return;
    running.current = true;
    setState({ busy: true });
    try {
      await action(...args);
      setState({ busy: false });
    } catch (error) {
      setState({ busy: false, error });
    } finally {
      running.current = false;
    }
  };
  return { ...state, run };
}
