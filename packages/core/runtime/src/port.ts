/**
 * One end of a FIFO channel between two components of a node, in different threads or in the same
 * one. Messages of one turn of the event loop arrive as one batch, in order and asynchronously.
 */
export interface Port<Out, In> {
  /**
   * Sends a message at the end of the turn of the event loop. The buffers in `transfer` are moved
   * to the other thread instead of cloned.
   */
  post(message: Out, transfer?: readonly ArrayBuffer[]): void
  /**
   * Sends the posted messages now. Only a port between threads has this method, which orders the
   * messages before a later write to shared memory.
   */
  flush?(): void
  /** Sets the listener for batches of messages. Call it once, before messages can arrive. */
  onBatch(listener: (batch: readonly In[]) => void): void
  /** `listener` is called once if the other end is closed, or its thread ended or failed. */
  onClosed(listener: (cause: Error) => void): void
  close(): void
}
