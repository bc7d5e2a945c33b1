// These plugins have no type declarations.

declare module 'markdown-it-footnote' {
  export default function plugin(parser: import('markdown-it').MarkdownIt): void;
}

declare module 'markdown-it-mark' {
  export default function plugin(parser: import('markdown-it').MarkdownIt): void;
}
