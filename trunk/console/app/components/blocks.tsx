// The building blocks of a screen.

import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { LoadState } from '../hooks/load.ts';
import { PodError } from '../model/error.js';
import { ago, capitalize, dateTime } from '../model/format.js';
import type { Tone } from '../model/safety.js';
import { type IconName, PATHS } from '../ui/icons.js';

export const TIME_REFRESH_MS = 30_000;

export type Parent<Props> = Props & { children?: ComponentChildren };

export const Icon = ({ name }: { name: IconName }) => (
  <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
    <path d={PATHS[name]} />
  </svg>
);

type PageProps = Parent<{ title: string; subtitle?: string; actions?: ComponentChildren }>;

export const Page = ({ title, subtitle, actions, children }: PageProps) => (
  <div class="page stack">
    <div class="page-head">
      <div>
        <h1>{title}</h1>
        {subtitle && <p class="muted">{subtitle}</p>}
      </div>
      <div class="actions">{actions}</div>
    </div>
    {children}
  </div>
);

type CardProps = Parent<{ title: string; action?: ComponentChildren }>;

export const Card = ({ title, action, children }: CardProps) => (
  <section class="card">
    <div class="card-head">
      <h2>{title}</h2>
      {action}
    </div>
    {children}
  </section>
);

/** The children are the actions. */
type RowProps = Parent<{ icon: IconName; title: ComponentChildren; detail?: ComponentChildren }>;

export const Row = ({ icon, title, detail, children }: RowProps) => (
  <div class="row">
    <span class="tile">
      <Icon name={icon} />
    </span>
    <div class="grow">
      <strong>{title}</strong>
      <small>{detail}</small>
    </div>
    <div class="actions">{children}</div>
  </div>
);

export const Empty = ({ icon, title, detail, children }: RowProps) => (
  <div class="empty">
    <span class="tile">
      <Icon name={icon} />
    </span>
    <strong>{title}</strong>
    <p class="muted">{detail}</p>
    <div class="actions">{children}</div>
  </div>
);

export const Badge = ({ tone = 'plain', children }: Parent<{ tone?: Tone }>) => (
  <span class={`badge ${tone}`}>{children}</span>
);

export const Notice = ({ tone, children }: Parent<{ tone: Tone }>) => (
  <div class={`notice ${tone}`} role={tone === 'bad' ? 'alert' : undefined}>
    <Icon name={tone} />
    <div class="grow">{children}</div>
  </div>
);

export const ErrorNotice = ({ error, retry }: { error: unknown; retry?: () => unknown }) => (
  <Notice tone="bad">
    {capitalize(error instanceof Error ? error.message : String(error))}
    {error instanceof PodError && error.hint && (
      <details>
        <summary>Details</summary>
        <small>{`${error.id} · Try: ${error.hint}`}</small>
      </details>
    )}
    {retry && (
      <button type="button" class="button secondary retry" onClick={() => retry()}>
        Try again
      </button>
    )}
  </Notice>
);

export const Loading = () => (
  <div class="loading" aria-busy="true">
    Loading…
  </div>
);

type LoadedProps<T> = { state: LoadState<T>; children: (value: T) => ComponentChildren };

/** A failed reload shows its error above the last value, so that open editors keep their state. */
export function Loaded<T>({ state, children }: LoadedProps<T>) {
  if (state.loading) return <Loading />;
  const failed = state.error !== undefined;
  return (
    <>
      {failed && <ErrorNotice error={state.error} retry={state.reload} />}
      {(!failed || state.value !== undefined) && children(state.value as T)}
    </>
  );
}

export function Time({ ms }: { ms: number }) {
  const [, redraw] = useState({});
  useEffect(() => {
    const timer = setInterval(() => redraw({}), TIME_REFRESH_MS);
    return () => clearInterval(timer);
  }, []);
  return <time title={dateTime(ms)}>{ago(ms)}</time>;
}
