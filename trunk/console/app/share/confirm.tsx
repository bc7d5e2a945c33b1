import type { ComponentChildren } from 'preact';
import { Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import type { Context } from '../types.js';
import type { Kind } from '../ui/controls.js';

type Question = { title: string; submit: string; kind?: Kind; body: ComponentChildren };

/** Asks before running `action`. The dialog stays open, with the error, if the action fails. */
export function confirmAction(context: Context, question: Question, action: () => unknown) {
  const { close } = openDialog(context, question.title, (cancel) => (
    <Form submit={question.submit} kind={question.kind} onSubmit={run} onCancel={cancel}>
      {question.body}
    </Form>
  ));
  async function run() {
    await action();
    close();
    await context.monitor.refresh();
  }
}
