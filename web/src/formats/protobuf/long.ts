// vite.config.ts puts this in place of the package "long". protobufjs parses without it, and
// loading it would compile WebAssembly, which the content security policy forbids.
export default null;
