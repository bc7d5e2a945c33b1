import { rhizome } from '@rhizome/sdk/vite';

export default { plugins: [rhizome()], resolve: { alias: { firebase: '@rhizome/sdk' } } };
