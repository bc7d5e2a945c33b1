/** Where a bundler has put the replica: `init` takes that. */
declare const address: string;
export default address;
