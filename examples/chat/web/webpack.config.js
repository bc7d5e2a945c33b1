export default {
  mode: 'production',
  entry: ['./index.html', './style.css', './main.js'],
  resolve: { alias: { firebase: '@rhizome/sdk' } },
  // The URL that `dist` is served from. The SDK loads its chunks and its .wasm file from there.
  output: { publicPath: '/' },
  module: { rules: [{ test: /\.(html|css)$/, type: 'asset/resource', generator: { filename: '[base]' } }] },
};
