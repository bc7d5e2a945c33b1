// Serves the board and the to-do example from one site, so that they open the same pod.

import { rhizome } from '@rhizome/sdk/vite';

export default {
  plugins: [rhizome()],
  resolve: { dedupe: ['@rhizome/sdk'] },
  build: { rolldownOptions: { input: ['index.html', 'todo.html'] } },
};
