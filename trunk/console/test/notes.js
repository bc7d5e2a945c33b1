// Operates the note editor.

/** The source. The page lacks lines that are far off screen, and the markup of checkboxes and pictures. */
export const editorText = (tab) => tab.field('Text').evaluate((editor) => editor.cmTile.root.view.state.doc.toString());

export async function typeAtEnd(tab, text) {
  await tab.field('Text').press('Control+End');
  await tab.page.keyboard.insertText(text);
}

export const picture = (color) =>
  `<svg xmlns="http://www.w3.org/2000/svg" width="320" height="180"><rect width="320" height="180" fill="${color}"/><circle cx="240" cy="60" r="30" fill="gold"/></svg>`;
