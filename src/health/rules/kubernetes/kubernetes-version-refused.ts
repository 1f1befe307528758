import type { Rule } from '../../rule.ts';

export const kubernetesVersionRefused: Rule = {
  id: 'kubernetes-version-refused',
  part: 'node',
  title: 'Talos or Kubernetes does not allow this version step',
  why: 'Kubernetes goes one minor at a time, and each Talos supports a range of its versions.',
  remedy: 'Write the wanted versions into the file: `ichor plan` shows the steps in between.',
  texts: { talos: ['to be used with Talos'], talosctl: ['unsupported upgrade path'] },
};
