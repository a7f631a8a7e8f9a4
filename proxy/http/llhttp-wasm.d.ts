// The package has no types for this file.

declare module 'undici/lib/llhttp/llhttp-wasm.js' {
  const code: Buffer;
  export default code;
}
