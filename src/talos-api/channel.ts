/**
 * One connection to a node, over any transport. Sessions (session.ts) are written against this.
 */
import type { Transport } from '@connectrpc/connect';

/** `secure` if the node presents a certificate from the cluster's CA; `maintenance` if it has no config and presents a self-signed one. */
export type NodeMode = 'maintenance' | 'secure';

export interface NodeChannel {
  readonly transport: Transport;
  /** In `either` mode, undefined until the first connection. */
  mode(): NodeMode | undefined;
  /** The base64 SHA-256 of the public key that the peer presented on the last connection. */
  peerFingerprint(): string | undefined;
  /** True if a connection is open or opening. Only such a connection can die unnoticed. */
  isOpen(): boolean;
  /** Drops the current connection; open calls on it fail, the next call dials again. */
  drop(): void;
  /** Like `drop`, and every later call fails. */
  close(): void;
}
