export default { resolve: { alias: { firebase: '@rhizome/sdk' } } };
