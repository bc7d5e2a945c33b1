// Amounts and progress as bars.

import type { Parent } from './blocks.tsx';

/** A line of text above a bar. It is a link if it has `href`. */
export function Share({
  value,
  max,
  href,
  children,
}: Parent<{ value: number; max: number; href?: string }>) {
  const Tag = href ? 'a' : 'div';
  return (
    <Tag class="share" href={href}>
      {children}
      <progress value={value} max={max || 1} aria-hidden="true" />
    </Tag>
  );
}

export const Progress = ({
  value,
  max,
  children,
}: Parent<{ value?: number; max?: number | null }>) => (
  <label class="progress">
    {children}
    {max ? <progress key="known" value={value} max={max} /> : <progress key="unknown" />}
  </label>
);
