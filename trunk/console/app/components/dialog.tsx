import type { ComponentChildren } from 'preact';
import type { Context } from '../types.js';
import { dialog } from '../ui/dialog.js';
import { mount } from './bridge.tsx';

/** Opens a modal dialog. Inside it, the context's signal aborts when the dialog closes. */
export function openDialog(
  context: Context,
  title: string,
  content: (close: () => void) => ComponentChildren,
  options?: Parameters<typeof dialog>[1],
) {
  const { show, close, signal } = dialog(title, options);
  show(mount({ ...context, signal }, content(close)));
  return { close, signal };
}
