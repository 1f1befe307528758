/** Recognises files of other tools that were given as a cluster file: one clear message is better than a list of wrong keys. */

export interface OtherFile {
  readonly what: string;
  readonly hint: string;
}

/** Identifies another tool's file by its top-level keys. */
export function otherFile(keys: ReadonlySet<string>): OtherFile | undefined {
  if (keys.has('ichor')) return undefined;
  if (keys.has('version') && keys.has('machine'))
    return {
      what: 'a Talos machine config',
      hint: '`ichor import talosctl` converts machine configs to a cluster file.',
    };
  if (keys.has('clusterName') && keys.has('nodes'))
    return {
      what: "talhelper's talconfig.yaml",
      hint: '`ichor import talhelper` converts a talconfig.yaml to a cluster file.',
    };
  return undefined;
}
