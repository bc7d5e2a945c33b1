// Shows a note's pictures in the editor. A picture's source appears while the cursor touches it.

import { Decoration, type EditorView, WidgetType } from '@codemirror/view';
import { type VNode, render } from 'preact';
import { PodContext } from '../../hooks/pod.ts';
import type { Context } from '../../types.js';
import { findAttachment } from '../attachments.tsx';
import { parseInline, textOf } from '../markdown/tree.ts';
import { Embed } from '../reading/embed.tsx';
import { isWeb } from '../reading/link.tsx';
import { type Source, SourceContext } from '../reading/source.ts';
import { decorateLines, isCode } from './decorate.ts';

/** Candidates only: the reader's parser decides what they show. */
const EMBED = /(?<!\\)!\[(?:\[[^[\]]+\]\]|(?:\\.|[^[\]\\])*\]\((?:[^()]|\([^()]*\))+\))/g;

class Picture extends WidgetType {
  readonly markup: string;
  readonly source: Source;
  readonly content: VNode;

  constructor(markup: string, source: Source, content: VNode) {
    super();
    this.markup = markup;
    this.source = source;
    this.content = content;
  }

  override eq({ markup, source }: Picture) {
    return markup === this.markup && source === this.source;
  }

  toDOM(view: EditorView) {
    const element = Object.assign(document.createElement('span'), { className: 'cm-picture' });
    element.addEventListener('load', () => view.requestMeasure(), { capture: true });
    this.updateDOM(element);
    return element;
  }

  override updateDOM(element: HTMLElement) {
    render(this.content, element);
    return true;
  }

  override destroy(element: HTMLElement) {
    render(null, element);
  }

  /** A click puts the cursor beside the picture. */
  override ignoreEvent() {
    return false;
  }
}

export function pictures(context: Context, source: Source) {
  const widgetOf = (markup: string) => {
    const [node] = parseInline(markup);
    if (typeof node !== 'object' || node.tag !== 'embed' || isWeb(node.value)) return undefined;
    if (!findAttachment(source.files, node.value)?.type.startsWith('image/')) return undefined;
    const content = (
      <PodContext.Provider value={context}>
        <SourceContext.Provider value={source}>
          <Embed key={node.value} target={node.value} label={textOf(node)} />
        </SourceContext.Provider>
      </PodContext.Provider>
    );
    return new Picture(markup, source, content);
  };
  return decorateLines((state, line) =>
    [...line.text.matchAll(EMBED)].flatMap(({ 0: markup, index }) => {
      const [from, to] = [line.from + index, line.from + index + markup.length];
      const widget = isCode(state, from) ? undefined : widgetOf(markup);
      if (!widget) return [];
      const isTouched = state.selection.ranges.some((it) => it.from <= to && it.to >= from);
      // The picture is a widget of its own, so that it stays loaded when its source appears.
      const picture = Decoration.widget({ widget, side: 1 }).range(to);
      return isTouched ? [picture] : [Decoration.replace({}).range(from, to), picture];
    }),
  );
}
