// Operates the note editor.

/** The source. The page lacks lines that are far off screen, and the markup of checkboxes and pictures. */
export const editorText = (tab) => tab.field('Text').evaluate((editor) => editor.cmTile.root.view.state.doc.toString());

/** Waits for the note's heading, because until then Edit belongs to the previous note. */
export async function editNote(tab, title) {
  await tab.click(title);
  await tab.root.getByRole('heading', { name: title, level: 2 }).first().waitFor();
  await tab.click('Edit');
}

/** Waits for the reader, because the editor stays open while it saves, and has the same checkboxes. */
export async function closeEditor(tab) {
  await tab.click('Done');
  await tab.control('Edit').waitFor();
}

export async function typeAtEnd(tab, text) {
  await tab.field('Text').press('Control+End');
  await tab.page.keyboard.insertText(text);
}

export const picture = (color) =>
  `<svg xmlns="http://www.w3.org/2000/svg" width="320" height="180"><rect width="320" height="180" fill="${color}"/><circle cx="240" cy="60" r="30" fill="gold"/></svg>`;
