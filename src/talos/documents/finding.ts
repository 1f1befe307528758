/** A mistake or remark about a config text: in which document, where, and why. */

export interface ConfigFinding {
  readonly severity: 'error' | 'warning' | 'notice';
  /** Undefined if the finding concerns the whole config. */
  readonly document: DocumentIdentity | undefined;
  /** Keys and indexes from the document's root. Empty if the finding concerns the whole document. */
  readonly path: readonly (string | number)[];
  readonly message: string;
  readonly hint?: string;
  /** The finding is based on the rules of an older Talos release, so the node's newer release may accept the setting. */
  readonly isByOlderRules?: true;
  /** No patch release of the tables' minor is likely to accept this. */
  readonly isMistake?: true;
  /** The v1alpha1 field that conflicts with this setting. One of the two must be removed. */
  readonly clash?: readonly (string | number)[];
  /** The 1-based position of the value, or of its nearest existing parent. */
  readonly position: TextPosition | undefined;
}

export interface DocumentIdentity {
  /** `v1alpha1` for the document without kind. */
  readonly kind: string;
  /** Empty for kinds without names. */
  readonly name: string;
}

export interface TextPosition {
  readonly line: number;
  readonly column: number;
}

/** `machine.network.interfaces[0].mtu` */
export function pathText(path: readonly (string | number)[]): string {
  let out = '';
  for (const step of path) {
    if (typeof step === 'number') out += `[${step}]`;
    else if (/^[A-Za-z0-9_-]+$/.test(step)) out += out === '' ? step : `.${step}`;
    else out += `[${JSON.stringify(step)}]`;
  }

  return out;
}
