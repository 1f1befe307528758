/** Rules about add-ons that are already running. A plan reports their findings. */
import type { RuleEntries } from './rule-entry.ts';

export const RUNNING_ADDON_RULES = {
  'addon-edited': [
    'warning',
    'Somebody has changed an object of an add-on.',
    'Put the change into the cluster file, or undo it with `--confirm overwrite:addon/NAME`.',
    'in-plan',
  ],
  'addon-immutable': [
    'error',
    'An add-on update would change an immutable field.',
    'Undo the change, or delete the object first.',
  ],
  'addon-not-compared': [
    'notice',
    'The plan could not fully compare an add-on: one of its secrets is unavailable or short-lived, or its chart could not be rendered.',
    'Make the secret or the chart available.',
  ],
  'addon-not-in-effect': [
    'warning or notice',
    'A setting of an add-on has no effect: the add-on has another owner, its release runs under another name, or its pods are replaced only by hand.',
    'Change it through its owner, pass `--confirm adopt:addon/NAME`, use the running name, or delete the pods.',
    'in-plan',
  ],
  'addon-other-owner': [
    'notice',
    'An add-on belongs to Helm, Flux, Argo CD or somebody else.',
    'Leave the add-on with its owner, or take it over with `--confirm adopt:addon/NAME`.',
  ],
  'addon-skips-minor': [
    'error',
    'Cilium or Longhorn would skip a minor version.',
    'Apply one minor version after another.',
  ],
  'addon-upgrade-notes': [
    'notice',
    'Cilium moves to a new minor version, which may change defaults and remove values.',
    'Read its upgrade notes, and set `upgradeCompatibility` to keep the old defaults.',
  ],
  'cni-untested': [
    'warning',
    'The upgrade goes to a Kubernetes minor that no known release of the CNI is tested with.',
    'Wait for a release that is, or check the requirements of the one that you run.',
    'in-plan',
  ],
  'cilium-value-fixed': [
    'warning',
    'A value of Cilium changes that running pods cannot follow, such as its IPAM mode or its datapath.',
    'Undo the edit, or reboot or rebuild as the hint says.',
    'in-plan',
  ],
  'leftover-addon': [
    'warning or notice',
    'The cluster has an add-on that is no longer in the cluster file.',
    'Put the add-on back in the cluster file, or remove it with `--confirm remove:addon/NAME`.',
    'in-plan',
  ],
} as const satisfies RuleEntries;
