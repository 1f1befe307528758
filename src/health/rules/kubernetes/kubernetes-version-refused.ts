import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const kubernetesVersionRefused: Rule = {
  id: 'kubernetes-version-refused',
  component: 'node',
  title: 'Talos or Kubernetes does not support this upgrade path',
  why: 'Kubernetes upgrades one minor version at a time, and each Talos release supports only some Kubernetes versions.',
  remedy: [`Set the target versions in ${THE_FILE}. `, inspect('ichor plan'), ' shows the steps in between.'],
  texts: { talos: ['to be used with Talos'], talosctl: ['unsupported upgrade path'] },
};
