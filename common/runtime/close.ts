// For `AsyncDisposableStack.adopt`: `const client = stack.adopt(openClient(), close)`.

/** A part that the settings have left out is undefined. */
export async function close(part: { close(): unknown } | undefined): Promise<void> {
  await part?.close();
}
