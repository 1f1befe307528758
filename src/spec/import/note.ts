/** Notes that an import reports to the user, so that nothing is dropped or changed silently. */

export interface ImportNote {
  /**
   * `lost`: not imported. `changed`: imported with a different meaning. `secret`: an encrypted value is now in plaintext. `check`: imported,
   * but needs review. `encrypted`: a value is now in an encrypted file.
   */
  readonly kind: 'lost' | 'changed' | 'secret' | 'check' | 'encrypted';
  /** The location that the note is about, such as `talconfig.yaml: nodes[0].ignoreHostname`. */
  readonly place: string;
  readonly what: string;
  readonly reason: string;
  /** The variable that `what` names. */
  readonly variable?: string;
}
