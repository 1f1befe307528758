/** Rules about the cluster file as text: YAML, keys, base files and classes. */
import type { RuleEntries } from './rule-entry.ts';

export const FILE_RULES = {
  'class-circle': ['error', 'Classes extend each other in a cycle.', 'Remove one `extends`.'],
  'duplicate-key': ['error', 'A map has the same key twice.', 'Merge the two entries.'],
  'empty-file': [
    'warning',
    'A file that the cluster file refers to is empty.',
    'Save its content, or remove the reference.',
    'advice',
  ],
  'exec-not-allowed': [
    'error',
    'A file that `ichor watch --git` has fetched would run a command.',
    'Remove the command, or add `--allow-exec`.',
  ],
  'extends-circle': ['error', 'Base files extend each other in a cycle.', 'Remove one `extends`.'],
  'file-not-found': [
    'error',
    'A base file, patch or values file does not exist.',
    'Fix the path. It is relative to the file that refers to it.',
  ],
  'invalid-name': ['error', 'The name of a node, gate or variable has characters that are not allowed.', 'Rename it.'],
  'invalid-value': [
    'error',
    'The value has the wrong type or form.',
    '`ichor explain KEY` shows the type and an example.',
  ],
  'invisible-character': [
    'error or warning',
    'The line has an invisible character, such as a no-break space.',
    'Retype the line.',
    'advice',
  ],
  'list-replaced': [
    'warning',
    'A list replaces an inherited list, and entries are lost.',
    'Write `KEY+` to append, or repeat the entries.',
    'no-effect',
  ],
  'missing-key': ['error', 'A required key is missing.', 'Add it. `ichor explain KEY` shows an example.'],
  'no-effect': ['warning', 'The key has no effect together with the other settings.', 'Remove it.', 'no-effect'],
  'not-acted-on': [
    'warning',
    'Ichor accepts the key, but applies only part of it.',
    'Do the remaining part yourself.',
    'advice',
  ],
  'not-in-container': [
    'warning',
    'The key has no effect on a node that runs in a container.',
    'Remove it.',
    'no-effect',
  ],
  'null-removes-nothing': [
    'warning',
    'An empty key removes an inherited value, but this key inherits nothing.',
    'Give it a value, or delete the key.',
    'advice',
  ],
  'other-file': [
    'error',
    'The file belongs to another tool, or is a machine config, a secrets bundle or a client config.',
    'If you can get a cluster file from it, the hint shows how.',
  ],
  'path-not-allowed': [
    'error',
    'A cluster file fetched by `ichor watch --git` refers to a path outside the repository, or stores backups inside the repository.',
    'Move the file into the repository, or write an absolute path and add `--allow-path`.',
  ],
  'placeholder-left': [
    'warning',
    'A MAC address or install disk is still the placeholder from `ichor init`.',
    '`ichor discover` lists the real values.',
    { breaks: ['install'] },
  ],
  'reference-in-values': [
    'error',
    'Helm values have a secret reference, which Ichor does not resolve there.',
    'Put the secret into a Kubernetes Secret that the chart refers to.',
  ],
  'second-cluster-file': [
    'warning',
    'Both `cluster.yaml` and `cluster.yml` exist, and only one is read.',
    'Delete one, or select one with `--file`.',
    'no-effect',
  ],
  'secret-as-text': [
    'error or warning',
    'A secret is in the cluster file as plain text.',
    'Use a secret reference. If the file was ever committed, change the secret.',
    'advice',
  ],
  'secret-in-patch': [
    'warning',
    'A patch has a secret as plain text.',
    'Write `${NAME}` in the patch, and a secret reference under `variables`.',
    'advice',
  ],
  'sops-file-changed': [
    'warning',
    'A SOPS file that the cluster file refers to differs between the revisions of an offline plan. The plan exits with 2.',
    'Run `ichor plan` with the decryption key and access to the cluster.',
    'in-plan',
  ],
  'texts-not-examined': [
    'notice',
    'A patch takes a whole text from a SOPS file that cannot be decrypted here, so no rule has examined that text.',
    'Run `ichor check` where the key is.',
    'advice',
  ],
  'secret-in-values': [
    'warning',
    'Helm values have a secret as plain text.',
    'Put it into a Kubernetes Secret that the chart refers to.',
    'advice',
  ],
  'set-and-appended': [
    'error',
    'One map has both `KEY` and `KEY+`.',
    'Keep one: `KEY` replaces the inherited list, and `KEY+` appends to it.',
  ],
  'unknown-class': [
    'error',
    'A node or class refers to a class that does not exist.',
    'Fix the name, or define it under `classes`.',
  ],
  'unknown-key': [
    'error',
    'The cluster file has no such key at this level.',
    'Check the spelling and the indentation.',
  ],
  'variable-not-allowed': [
    'error',
    "A file that `ichor watch --git` has fetched reads one of the watcher's own secrets from the environment.",
    'Use a different variable name.',
  ],
  'yaml-syntax': ['error', 'The file is not valid YAML, or is empty.', 'Fix the marked line.'],
} as const satisfies RuleEntries;
