/** Builds the patches that the scenarios of sound and of breaking edits apply. */

export interface Edit {
  readonly patch: object;
  /** A config has this text only with the edit. */
  readonly mark: string;
}

export function kubelet(key: string, value: unknown, mark = `${key}:`): Edit {
  return { patch: { machine: { kubelet: { extraConfig: { [key]: value } } } }, mark };
}

export function flag(component: string, name: string, value: string): Edit {
  return { patch: { cluster: { [component]: { extraArgs: { [name]: value } } } }, mark: `${name}:` };
}

export function document(kind: string, fields: object, mark: string): Edit {
  return { patch: { apiVersion: 'v1alpha1', kind, ...fields }, mark };
}

export function containerd(name: string, table: string, line: string): Edit {
  return document('CRICustomizationConfig', { name, content: `[plugins.${table}]\n  ${line}\n` }, line);
}

export function mirror(url: string): Edit {
  const mirrors = { 'docker.io': { endpoints: [url], skipFallback: true } };
  return { patch: { machine: { registries: { mirrors } } }, mark: url };
}

/** `ICHOR_EDITS=label,metrics` tries only these. */
export function chosenEdits<T>(edits: Readonly<Record<string, T>>): readonly (readonly [string, T])[] {
  const chosen = process.env['ICHOR_EDITS']?.split(',');

  return Object.entries(edits).filter(([id]) => chosen?.includes(id) !== false);
}
