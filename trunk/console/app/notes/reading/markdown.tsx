// Renders parsed Markdown. Only the elements named here can appear, and link targets are checked.

import { type ComponentChildren, h } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import temml from 'temml';
import { Icon } from '../../components/blocks.tsx';
import { type Branch, type Tree, slug, textOf } from '../markdown/tree.ts';
import { Embed } from './embed.tsx';
import { Link, TagLink } from './link.tsx';
import { useSource } from './source.ts';

const PLAIN = new Set('p blockquote ul li em strong s sub sup mark code thead tbody tr'.split(' '));

const TONES = [
  ['good', /^(tip|hint|important|success|check|done)$/],
  ['warn', /^(warning|caution|attention|question|help|faq)$/],
  ['bad', /^(danger|error|bug|failure|fail|missing)$/],
] as const;

export const Markdown = ({ nodes }: { nodes: Tree[] }) => <>{nodes.map(render)}</>;

function render(node: Tree): ComponentChildren {
  if (typeof node === 'string') return node;
  const { tag, value } = node;
  const children = node.children.map(render);
  const lines = { 'data-lines': node.lines?.join(' ') };
  switch (tag) {
    case 'link':
      return <Link target={value}>{children}</Link>;
    case 'embed':
      return <Embed key={value} target={value} label={textOf(node)} />;
    case 'hashtag':
      return <TagLink tag={value} />;
    case 'heading': {
      // The page and the note's title take the first two levels.
      const level = Math.min(Math.max(Number(value) + 1, 3), 6);
      return h(`h${level}`, { 'data-anchor': slug(textOf(node)), ...lines }, children);
    }
    case 'anchor':
      return <span data-anchor={slug(`^${value}`)} />;
    case 'task':
      return <Task node={node}>{children}</Task>;
    case 'callout':
      return callout(node, children, lines);
    case 'math':
    case 'math_block':
      return <Formula tex={value} isBlock={tag === 'math_block'} />;
    case 'footnote_ref':
      return <sup><Link target={`#^^${value}`}>[{value}]</Link></sup>;
    case 'footnotes':
      return <ol class="footnotes">{children}</ol>;
    case 'footnote':
      return <li data-anchor={`^^${value}`}>{children}</li>;
    case 'ol':
      return <ol start={Number(value)}>{children}</ol>;
    case 'pre':
      return (
        <pre {...lines}>
          {value === 'mermaid' && <small>Diagram, shown as text</small>}
          {children}
        </pre>
      );
    case 'table':
      return <div class="table" tabindex={0}><table>{children}</table></div>;
    case 'th':
    case 'td':
      return h(tag, { style: { textAlign: value } }, children);
    case 'br':
      return <> <br /></>;
    case 'hr':
      return <hr />;
    default:
      return PLAIN.has(tag) ? h(tag, lines, children) : children;
  }
}

function Task({ node, children }: { node: Branch; children: ComponentChildren }) {
  const { setTask } = useSource();
  const onChange = setTask && ((isDone: boolean) => setTask(Number(node.value), isDone));
  return <Checkbox isDone={Boolean(node.mark)} label={textOf(node)} {...{ onChange, children }} />;
}

interface CheckboxProps {
  isDone: boolean;
  label: string;
  onChange?: (isDone: boolean) => void;
  children: ComponentChildren;
}

export const Checkbox = ({ isDone, label, onChange, children }: CheckboxProps) => (
  <label class="task">
    <input
      type="checkbox"
      checked={isDone}
      disabled={!onChange}
      aria-label={label.trim() || 'Empty item'}
      onChange={(event) => onChange?.(event.currentTarget.checked)}
    />
    <span>{children}</span>
  </label>
);

function callout({ value, mark }: Branch, [title, ...body]: ComponentChildren[], lines: object) {
  const tone = TONES.find(([, types]) => types.test(value))?.[0] ?? 'plain';
  const head = [<Icon name={tone} />, <strong>{title}</strong>];
  return mark ? (
    <details class={`callout ${tone}`} open={mark === '+'} {...lines}>
      <summary>{head}</summary>
      {body}
    </details>
  ) : (
    <div class={`callout ${tone}`} role="note" {...lines}>
      <div>{head}</div>
      {body}
    </div>
  );
}

/** Temml builds MathML nodes, and refuses commands that load or link to anything. */
function Formula({ tex, isBlock }: { tex: string; isBlock: boolean }) {
  const element = useRef<HTMLSpanElement>(null);
  useLayoutEffect(() => {
    if (!element.current) return;
    try {
      temml.render(tex, element.current, { displayMode: isBlock, throwOnError: true });
    } catch {
      element.current.textContent = `$${tex}$`;
    }
  }, [tex, isBlock]);
  return <span ref={element} class={isBlock ? 'formula' : ''} tabindex={isBlock ? 0 : undefined} />;
}
