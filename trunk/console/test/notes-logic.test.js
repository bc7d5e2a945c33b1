// Markdown, links, properties and the merging of edits, without a browser.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.js';

const MODULES = [
  'markdown/tree', 'markdown/plain', 'markdown/scan', 'editing/buffer', 'editing/changes',
  'catalog/entry', 'catalog/file-links', 'catalog/links', 'catalog/views', 'properties/front-matter',
];
const notes = await load(...MODULES.map((name) => `app/notes/${name}.ts`));
const { TextBuffer, apply, difference, normalize } = notes;

const outline = (node) =>
  typeof node === 'string'
    ? node
    : `${node.tag}${node.value && `=${node.value}`}(${node.children.map(outline).join('')})`;
const replace = (text, all) =>
  all.reduceRight((rest, { from, to, insert }) => rest.slice(0, from) + insert + rest.slice(to), text);
const splice = (text, all) =>
  all.reduce((points, it) => points.toSpliced(it.at, it.delete, ...it.insert), [...text]).join('');

function indexOf(all, vaults) {
  const index = new notes.LinkIndex();
  for (const [path, { space, ...fields }] of Object.entries(all)) index.put(notes.entryOf({ path, fields }, space, vaults));
  return index;
}

test("Obsidian's syntax is parsed, and HTML stays text", () => {
  for (const [source, expected] of [
    ['> [!tip] Salt\n> Less', 'callout=tip(title(Salt)p(Less))'],
    ['- [ ] a\n![b](c.jpg)', 'ul(li(task=0(a) embed=c.jpg(b)))'],
    ['> [!NOTE]-', 'callout=note(title(Note))'],
    ['==a== %%no%%$x^2$ for $5 or $6', 'p(mark(a) math=x^2($x^2$) for $5 or $6)'],
    ['%%\na\n\nb\n%%\nc', 'p(c)'],
    ['![[A#B]] [[A|b]] `[[c]]`', 'p(embed=A#B(A › B) link=A(b) code([[c]]))'],
    ['https://a.example plan.md', 'p(link=https://a.example(https://a.example) plan.md)'],
    ['a[^1]\n\n[^1]: word', 'p(afootnote_ref=1())footnotes(footnote=1(p(word)))'],
    ['#a/b #1 c#d <b>', 'p(hashtag=a/b(#a/b) #1 c#d <b>)'],
    ['a\n\n> - [ ] b\n>   - [xx] c', 'p(a)blockquote(ul(li(task=2(b)ul(li(task=3(c))))))'],
  ]) {
    assert.equal(notes.parseMarkdown(source).map(outline).join(''), expected);
  }
  const blocks = notes.parseMarkdown('## A\na\n### B\nb ^x\n## C');
  assert.deepEqual(['a', '^x'].map((name) => notes.sectionOf(blocks, name).length), [4, 1]);
});

test('an excerpt has labels, and no markup or pictures', () => {
  const text = '# T\nA [[Core plugins|core plugin]].![IMG\\_1.jpg](a.jpg)\n- [x] **b**c';
  assert.equal(notes.excerpt(text, 'T'), 'A core plugin. bc');
});

test('edits of the source leave code and other lines alone', () => {
  const text = '```\n[[a]] #no\n```\n- [xx] [[a|b]] ![c](a) `[[a]]` [[d]] #yes';
  assert.deepEqual(notes.tagsIn(text), ['yes']);
  assert.equal(replace(text, notes.setTask(text, 3, false)), text.replace('xx', ' '));
  assert.equal(replace(text, notes.removeLinks(text, (name) => name === 'a')), text.replace('[[a|b]] ![c](a)', ' '));
});

test('links prefer near files, ignore case, know aliases and stay in their space', () => {
  const index = indexOf({
    top: { path: 'Soup.md' },
    near: { path: 'a/Soup.md', properties: { aliases: ['Broth'] } },
    titled: { title: 'Either/or' },
    shared: { title: 'Trip', space: 's' },
  });
  const names = ['soup', '../Soup.md', 'broth', 'either/or', 'Trip', 'b/Soup'];
  const resolve = (from) => names.map((name) => index.resolve(from, name)?.path ?? '-').join(' ');
  assert.equal(resolve({ file: 'a/x.md' }), 'near top near titled shared -');
  assert.equal(resolve({ file: '', space: 's' }), '- - - - shared -');
});

const [HOME, WORK] = ['ab', 'cd'].map((it) => it.repeat(16));
const VAULTS = [{ id: HOME, name: 'Home', isFirst: true }, { id: WORK, name: 'Work', isFirst: false }];

test('a note is in a vault only if it was put there', () => {
  const vaultOf = (id, fields, vaults = VAULTS) => notes.entryOf({ path: `notes/${id}`, fields }, undefined, vaults).vault;
  assert.equal(vaultOf('a', { path: 'Soup.md' }), undefined);
  assert.equal(vaultOf('a', { vault: true }), HOME);
  assert.equal(vaultOf(`vault-${WORK}-a`, { vault: true }), WORK);
  assert.equal(vaultOf(`vault-${WORK}-a`, { inVault: HOME }), HOME);
  assert.equal(vaultOf(`vault-${WORK}-a`, { inVault: false, vault: true }), undefined);
  assert.equal(vaultOf(`vault-${WORK}-a`, { vault: true }, VAULTS.slice(0, 1)), undefined, 'its vault was deleted');
});

test('each vault has its own names, and is listed apart', () => {
  const [work, memo] = [`notes/vault-${WORK}-1`, `notes/vault-${WORK}-2`];
  const all = { 'notes/1': { path: 'Plan.md', vault: true }, [work]: { path: 'Plan.md' }, [memo]: { path: 'Memo.md' } };
  const index = indexOf({ ...all, 'notes/2': { title: 'Loose' }, 'notes/3': { title: 'Memo', trashed: true } }, VAULTS);
  const resolve = (path) => ['Plan', 'Memo', 'Loose'].map((name) => index.resolve({ path, file: '' }, name)?.path);
  assert.deepEqual(resolve('notes/1'), ['notes/1', undefined, 'notes/2']);
  assert.deepEqual(resolve(memo), [work, memo, 'notes/2']);
  assert.deepEqual(resolve('notes/2'), ['notes/1', memo, 'notes/2']);
  assert.deepEqual(['notes/1', work].map((path) => index.isTaken('Memo.md', { path })), [false, true]);
  const split = (view) => notes.splitVaults(index.entries, view, new Map(VAULTS.map((it) => [it.id, it])));
  assert.deepEqual(split({ folder: '' }).vaults.map(({ name, size }) => `${name} ${size}`), ['Home 1', 'Work 2']);
  assert.deepEqual(split({ folder: '' }).entries.map(({ path }) => path), ['notes/2']);
  assert.equal(split({ folder: '', vault: WORK }).entries.length, 2);
});

test('a note that is shared in place is one note among those of its owner', () => {
  const [plan, gear] = [1, 2].map((id) => `notes/vault-${WORK}-${id}`);
  const [copy, body] = [{ path: 'notes/copy', space: 's' }, '[[Gear]]'];
  const index = indexOf(
    {
      [plan]: { path: 'Trip/Plan.md', body, properties: { aliases: ['Tour'] } },
      [gear]: { path: 'Trip/Gear.md', body: '[[Tour]]' },
      [copy.path]: { title: 'Renamed', body, space: 's' },
      'notes/theirs': { title: 'Theirs', body, space: 's' },
    },
    VAULTS,
  );
  index.setPairs([{ original: { path: plan }, copy }]);
  const sources = (address) => index.backlinks(address).map(({ entry }) => entry.path);
  assert.deepEqual([sources(copy), sources({ path: gear })], [[gear], [copy.path]]);
  assert.equal(index.nameFor(index.get({ path: gear }), index.get(copy)), 'Plan');
  const listed = () => notes.contentsOf(index.entries, { folder: 'Trip' }).notes.map(({ path }) => path);
  assert.deepEqual(listed(), [gear, copy.path]);
  index.remove(copy);
  assert.deepEqual(listed(), [gear, plan]);
});

test('links follow a file or directory that moves', () => {
  const files = ['a.jpg', 'trip/img/b c.jpg', 'trip/map.png', 'old/map.png', 'old/d.jpg'];
  for (const [from, to, text, expected = text] of [
    ['a.jpg', 'x y.jpg', '![[A.jpg|90]] ![l](../a.jpg "t") `![[a.jpg]]`', '![[x y.jpg|90]] ![l](../x%20y.jpg "t") `![[a.jpg]]`'],
    ['a.jpg', 'x.jpg', '[r]: ../a.jpg\n<img width="9" src="a.jpg">', '[r]: ../x.jpg\n<img width="9" src="../x.jpg">'],
    ['a.jpg', 'old/a.jpg', '![[a.jpg]] ![](../a.jpg)', '![[a.jpg]] ![](../old/a.jpg)'],
    ['trip/img', 'pics', '![](img/b%20c.jpg) ![[trip/img/b c.jpg]]', '![](../pics/b%20c.jpg) ![[pics/b c.jpg]]'],
    ['trip', 'x/y', '![](img/b%20c.jpg) ![](../a.jpg) ![[map.png]]', '![](img/b%20c.jpg) ![](../../a.jpg) ![[map.png]]'],
    ['old/map.png', 'old/new.png', '![[map.png]] ![[old/map.png]]', '![[map.png]] ![[old/new.png]]'],
    ['a.jpg', 'd.jpg', '![[a.jpg]] ![[d.jpg]]', '![[d.jpg]] ![[old/d.jpg]]'],
    ['a.jpg', 'x.jpg', '![](https://a.example/a.jpg) [[a]] ![[gone.jpg]] a.jpg'],
  ]) {
    assert.equal(replace(text, new notes.FileMove(files, from, to).rewrite('trip/Rome.md', text)), expected);
  }
});

test('retargeted links keep their headings and labels', () => {
  const index = indexOf({ stew: { path: 'b/Hot stew.md', properties: { aliases: 'Broth' } } });
  const text = '[[soup#Salt|it]] [x](Soup.md#salt) [[soup\\|y]] [[Broth]]';
  const changes = index.retarget({ file: 'a/x.md' }, text, ['soup', 'Soup.md', 'Broth'], index.entries[0]);
  assert.equal(replace(text, changes), '[[Hot stew#Salt|it]] [x](../b/Hot%20stew.md#salt) [[Hot stew\\|y]] [[Broth]]');
});

test('a moved note keeps its relative links to files', () => {
  const files = ['trip/img/a b.jpg', 'trip/map.png', 'top.png'];
  const text = '![](img/a%20b.jpg) ![[map.png|90]] ![[top.png]] ![](../top.png) [[Rome]]';
  assert.equal(
    replace(text, notes.rebaseLinks(text, files, 'trip', 'old')),
    '![](../trip/img/a%20b.jpg) ![[trip/map.png|90]] ![[top.png]] ![](../top.png) [[Rome]]',
  );
});

test('folders and tags nest, and titles sort as in a dictionary', () => {
  const { entries } = indexOf([
    { title: 'Work' }, { title: 'Éclair', body: '#Food/cake' }, { title: 'apple', tags: ['food'] },
    { title: 'Zoo', pinned: true }, { path: 'a/b/c.md' }, { path: 'a/d.md' },
  ]);
  const list = (view) => Object.values(notes.contentsOf(entries, view)).flat().map((it) => it.title ?? `${it.name} ${it.size}`);
  assert.deepEqual(list({ folder: '' }), ['a 2', 'Zoo', 'apple', 'Éclair', 'Work']);
  assert.deepEqual(list({ tag: 'Food' }), ['food/cake 1', 'apple', 'Éclair']);
});

test('editing a property keeps the bytes of the others', () => {
  const front = "---\r\na:   '1' # why\r\nb:\r\n- x\r\nempty:\r\nc: 007\r\n---\r\n";
  assert.equal(notes.withProperty(front, 'b', undefined), front.replace('b:\r\n- x\r\n', ''));
  assert.equal(notes.withProperty(front, 'empty', '[[A]]'), front.replace('empty:', 'empty: "[[A]]"'));
  assert.equal(notes.withProperty('', 'a', 1), '---\na: 1\n---\n');
  assert.throws(() => notes.withProperty('+++\na = 1\n+++\n', 'a', 2), /in the file/);
});

test('an edit whose response was lost is applied exactly once', () => {
  for (const stored of ['green tea\n', 'green tea\neggs']) {
    const buffer = new TextBuffer('tea\n');
    buffer.type(difference('tea\n', 'tea\neggs'));
    buffer.send();
    buffer.type(difference('tea\neggs', 'tea\neggs, jam'));
    const resumed = TextBuffer.fromJSON(JSON.parse(JSON.stringify(buffer)));
    resumed.receive(stored);
    assert.equal(resumed.send().text, 'green tea\neggs, jam');
  }
});

test('two replacements of one word both stay, and are reported', () => {
  const buffer = new TextBuffer('at 9am.');
  buffer.type(difference('at 9am.', 'at 8am.'));
  assert.deepEqual([buffer.receive('at 10am.').overlaps, buffer.text], [true, 'at 8am10am.']);
});

test('the editor, the buffer and the stored text agree after random edits', () => {
  let seed = 1;
  const random = (below) => (seed = (seed * 48271) % 2147483647) % below;
  const edit = (text) => {
    const { length } = [...text];
    const at = random(length + 1);
    return [{ at, delete: Math.min(random(3), length - at), insert: ['a', ' b', '😀', '😁\n', ''][random(5)] }];
  };
  for (let run = 0; run < 60; run += 1) {
    const withEnds = (text) => (run % 2 ? text.replaceAll('\n', '\r\n') : text);
    let shown = 'one\ntwo 😀\n';
    let stored = withEnds(shown);
    const buffer = new TextBuffer(stored);
    for (let step = 0; step < 20; step += 1) {
      const typed = notes.fromSplices(shown, edit(shown));
      buffer.type(typed);
      shown = apply(typed, shown);
      if (random(2)) {
        stored = splice(stored, buffer.send().splices);
        buffer.confirm();
        assert.equal(normalize(stored), shown);
      }
      const theirs = edit(normalize(stored));
      stored = withEnds(splice(normalize(stored), theirs));
      shown = apply(buffer.receive(stored, random(2) ? theirs : undefined).changes, shown);
      assert.equal(buffer.text, shown);
    }
  }
});

test('superscripts, subscripts and deletions are parsed only as bare tags', () => {
  const parsed = notes.parseInline('m<sup>*2*</sup><sub>i</sub><del>x</del><sup id=a>b</sup>');
  assert.equal(parsed.map(outline).join(''), 'msup(em(2))sub(i)s(x)<sup id=a>b</sup>');
});
