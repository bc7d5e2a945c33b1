// Text fields that several people write in: real keys, real fields, one text.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Browser, program } from './chromium.js';

const skip = program ? false : 'no Chromium';

/** A tab whose field shows the text of a note. */
async function writer(browser, kind = 'textarea') {
  const page = await browser.tab();
  await page.evaluate(async (tag) => {
    await open();
    globalThis.field = document.createElement(tag);
    document.body.append(field);
    const { bindText } = await import('/src/field.js');
    globalThis.failed = [];
    globalThis.bind = (path = 'notes/1') => {
      globalThis.letGo = bindText(field, db.doc(path), 'body', ({ code }) => failed.push(code));
    };
    bind();
  }, kind);
  return page;
}

const shows = (page, text) => page.waitForFunction((whole) => field.value === whole, text);
const select = (page, from, to = from) => page.evaluate((places) => {
  field.focus();
  field.setSelectionRange(...places);
}, [from, to]);

/** Until the document has a text. */
const isWritten = (page, text, path = 'notes/1') => page.evaluate(([at, whole]) => new Promise((resolve) => {
  db.doc(at).watch((doc) => doc?.data.body === whole && resolve());
}), [path, text]);

/** Both fields show a text, and the document has it, maybe a moment later: a field shows at once what is typed. */
async function agree(pages, text) {
  for (const page of pages) await shows(page, text);
  await isWritten(pages[0], text);
}

/** Types as an input method does: letters that are put together, then what they become. */
async function inputMethod(browser, page) {
  const method = await browser.context.newCDPSession(page);
  return {
    compose(text) {
      return method.send('Input.imeSetComposition', { text, selectionStart: text.length, selectionEnd: text.length });
    },
    commit: (text) => method.send('Input.insertText', { text }),
  };
}

/** Waits until a composing field has fetched a text that it does not show yet. Its requests precede these. */
async function hasReceived(page, text) {
  await isWritten(page, text);
  await page.evaluate(async () => void (await (await db.doc('notes/1').text('body')).refresh()));
}

/** Leaves time for a write that must not happen. */
const pause = (page) => page.evaluate(() => new Promise((resolve) => setTimeout(resolve, 200)));

test('what others write among letters that are put together stays', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const ana = await writer(browser);
  await ana.evaluate(() => db.doc('notes/1').set({ body: 'abc' }));
  await shows(ana, 'abc');
  await select(ana, 3);
  const method = await inputMethod(browser, ana);
  await method.compose('ka');
  await isWritten(ana, 'abcka');
  await ana.evaluate(async () => (await db.doc('notes/1').text('body')).splice(4, 0, 'X'));
  await hasReceived(ana, 'abckXa');
  await method.commit('か');
  await agree([ana], 'abcかX');
});

test('neither a form that is reset nor undoing in another text changes a text', { skip }, async (t) => {
  const ana = await writer(await Browser.start(t));
  await select(ana, 0);
  await ana.keyboard.type('secret');
  await isWritten(ana, 'secret');
  const afterReset = await ana.evaluate(() => {
    const form = document.body.appendChild(document.createElement('form'));
    form.id = 'form';
    field.setAttribute('form', form.id);
    form.reset();
    // As React does whenever it renders a `<textarea>`.
    field.defaultValue = '';
    return field.value;
  });
  assert.equal(afterReset, 'secret');
  await ana.waitForFunction(() => field.form?.id === 'form');
  await select(ana, 0, 6);
  await ana.keyboard.press('Delete');
  await isWritten(ana, '');
  await ana.evaluate(() => [letGo(), bind('notes/2')]);
  await ana.keyboard.press('Control+z');
  assert.equal(await ana.evaluate(() => field.value), '');
});

test('a field that was let go of where there was no text writes nothing later', { skip }, async (t) => {
  const ana = await writer(await Browser.start(t));
  await ana.evaluate(() => db.doc('notes/1').set({ body: null }));
  await ana.waitForFunction(() => failed.length > 0);
  await select(ana, 0);
  await ana.keyboard.type('old');
  await ana.evaluate(() => [letGo(), db.doc('notes/1').delete()].at(-1));
  await pause(ana);
  assert.equal(await ana.evaluate(() => db.doc('notes/1').get()), undefined);
});

test('two people write in one word, and neither loses a letter or their place', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const [ana, ben] = [await writer(browser), await writer(browser)];
  // The first letter makes the document.
  await ana.locator('textarea').pressSequentially('heo 🐎');
  await shows(ben, 'heo 🐎');
  await Promise.all([select(ana, 2), select(ben, 3)]);
  await Promise.all([
    ana.keyboard.type('llllllllll', { delay: 10 }),
    ben.keyboard.type('ssssssssss', { delay: 10 }),
  ]);
  await agree([ana, ben], `he${'l'.repeat(10)}o${'s'.repeat(10)} 🐎`);
  assert.equal(await ana.evaluate(() => field.selectionStart), 12);
  assert.equal(await ben.evaluate(() => field.selectionStart), 23);

  // What is selected stays selected, wherever it moves to.
  await select(ben, 23, 26);
  await select(ana, 0, 12);
  await ana.keyboard.press('Delete');
  await agree([ana, ben], 'ossssssssss 🐎');
  assert.deepEqual(await ben.evaluate(() => [field.selectionStart, field.selectionEnd]), [11, 14]);
  await ben.keyboard.press('Control+x');
  await ben.keyboard.press('Control+z');
  await ben.keyboard.press('ControlOrMeta+End');
  await agree([ana, ben], 'ossssssssss 🐎');
});

test('an input method goes on while others write', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const [ana, ben] = [await writer(browser), await writer(browser)];
  await ana.locator('textarea').pressSequentially('ab');
  await shows(ben, 'ab');
  await select(ana, 1);
  const { compose, commit } = await inputMethod(browser, ana);
  await compose('に');
  await shows(ben, 'aにb');
  await select(ben, 1);
  await ben.keyboard.type('xy');
  await hasReceived(ana, 'axyにb');
  await compose('にほ');
  assert.equal(await ana.evaluate(() => field.value), 'aにほb');
  await commit('日本');
  await agree([ana, ben], 'axy日本b');
  assert.equal(await ana.evaluate(() => field.selectionStart), 5);

  // Also if they delete everything around it.
  await compose('に');
  await shows(ben, 'axy日本にb');
  await ben.keyboard.press('ControlOrMeta+a');
  await ben.keyboard.press('Delete');
  await ben.keyboard.type('x');
  await hasReceived(ana, 'x');
  await commit('日本');
  await agree([ana, ben], 'x日本');
  assert.deepEqual(await ana.evaluate(() => [field.selectionStart, failed]), [3, []]);
});

test('line ends of two letters stay, and what is typed comes where the caret is', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const page = await writer(browser);
  await page.evaluate(() => db.doc('notes/1').set({ body: 'a\r\nb\r\nc' }));
  await shows(page, 'a\nb\nc');
  await select(page, 5);
  const { compose, commit } = await inputMethod(browser, page);
  await compose('に');
  await page.evaluate(async () => (await db.doc('notes/1').text('body')).splice(0, 0, 'x\r\n'));
  await hasReceived(page, 'x\r\na\r\nb\r\ncに');
  await commit('!');
  await shows(page, 'x\na\nb\nc!');
  await isWritten(page, 'x\r\na\r\nb\r\nc!');
  assert.equal(await page.evaluate(() => field.selectionStart), 8);
  await select(page, 3, 4);
  await page.evaluate(async () => (await db.doc('notes/1').text('body')).splice(0, 3, ''));
  await shows(page, 'a\nb\nc!');
  assert.deepEqual(await page.evaluate(() => [field.selectionStart, field.selectionEnd]), [1, 2]);
  await page.keyboard.press('Delete');
  await shows(page, 'ab\nc!');
  await isWritten(page, 'ab\r\nc!');

  // An `<input>` shows one line, and leaves the others alone.
  const line = await writer(browser, 'input');
  await shows(line, 'abc!');
  await select(line, 3);
  await line.keyboard.type('d');
  await shows(page, 'ab\ncd!');
  await isWritten(page, 'ab\r\ncd!');
});

test('a field shows what becomes a text only later', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const page = await writer(browser);
  await page.evaluate(() => db.doc('notes/1').set({ body: 7 }));
  await page.waitForFunction(() => failed.length > 0);
  await page.evaluate(() => db.doc('notes/1').set({ body: 'seven' }));
  await shows(page, 'seven');
});

test('what was typed is written, though the field is let go of at once', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const page = await writer(browser);
  const typeAndGo = (text) => page.evaluate((typed) => {
    field.focus();
    document.execCommand('insertText', false, typed);
    letGo();
    field.value = 'of somebody else';
  }, text);
  await typeAndGo('pasted');
  await isWritten(page, 'pasted');
  // Before anybody knows whether there is a document.
  for (const path of ['notes/1', 'notes/2']) {
    await page.evaluate((at) => bind(at), path);
    await typeAndGo('more ');
  }
  await isWritten(page, 'more pasted');
  await isWritten(page, 'more ', 'notes/2');
  assert.deepEqual(await page.evaluate(() => [field.value, failed]), ['of somebody else', []]);
});

test('a text in place of another one comes into the field, and what is typed then, too', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const page = await writer(browser);
  await page.evaluate(() => db.doc('notes/1').set({ body: 'one\r\ntwo' }));
  await shows(page, 'one\ntwo');
  await select(page, 7);
  await page.keyboard.type('!');
  await shows(page, 'one\ntwo!');
  await page.evaluate(() => {
    db.doc('notes/1').set({ body: 'three!' });
    document.execCommand('insertText', false, '?');
  });
  await agree([page], 'three!?');
  assert.deepEqual(await page.evaluate(() => failed), []);
});

test('a field that was let go of is left alone, and shows another text', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const page = await writer(browser, 'input');
  await page.locator('input').pressSequentially('first');
  await page.evaluate(() => letGo());
  await page.locator('input').pressSequentially(' and nobody hears this');
  await page.evaluate(() => db.doc('notes/2').set({ body: 'second' }));
  await page.evaluate(() => bind('notes/2'));
  await shows(page, 'second');
  assert.equal(await page.evaluate(async () => (await db.doc('notes/1').get()).data.body), 'first');

  // What is refused stays in the field.
  await page.evaluate(() => db.doc('notes/2').set({ body: 7 }));
  await page.waitForFunction(() => failed.length > 0);
  await select(page, 6);
  await page.keyboard.type('!');
  await page.waitForFunction(() => failed.length > 1);
  assert.equal(await page.evaluate(() => field.value), 'second!');
});
