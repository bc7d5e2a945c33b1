// Operates the note editor.

export const editorText = (tab) =>
  tab.field('Text').evaluate((editor) => [...editor.children].map((line) => line.textContent).join('\n'));

export async function typeAtEnd(tab, text) {
  await tab.field('Text').press('Control+End');
  await tab.page.keyboard.insertText(text);
}
