// Imports the app's modules through a bundle, because Node cannot load their JSX and styles.

import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

/** The exports of the given modules. Paths are relative to `trunk/console`. */
export async function load(...paths) {
  const { outputFiles } = await build({
    stdin: {
      contents: paths.map((path) => `export * from './${path}';`).join('\n'),
      resolveDir: fileURLToPath(new URL('..', import.meta.url)),
    },
    bundle: true,
    format: 'esm',
    loader: { '.css': 'empty' },
    footer: { js: `//# sourceURL=${paths[0]}` },
    write: false,
  });
  const code = Buffer.from(outputFiles[0].contents).toString('base64');
  return import(`data:text/javascript;base64,${code}`);
}
