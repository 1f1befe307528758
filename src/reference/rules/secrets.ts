/** Rules of `ichor secrets check`. */
import type { RuleEntries } from './rule-entry.ts';

export const SECRET_RULES = {
  'bundle-authority': [
    'error',
    'A certificate in the bundle is not a CA.',
    'Restore the bundle, or run `ichor secrets import`.',
  ],
  'bundle-certificate': [
    'error',
    'A certificate in the bundle is malformed.',
    'Restore the bundle, or run `ichor secrets import`.',
  ],
  'bundle-cluster-secret': [
    'error',
    'The cluster secret is not 32 bytes of base64.',
    'Restore the bundle, or run `ichor secrets import`.',
  ],
  'bundle-encryption-secret': [
    'error',
    'The bundle does not have exactly one valid key for encrypting Secrets in etcd.',
    'Restore the bundle, or run `ichor secrets import`.',
  ],
  'bundle-expired': ['error', 'A CA certificate has expired.', "Check this computer's clock. Otherwise rotate the CA."],
  'bundle-expires': ['warning', 'A CA certificate expires soon.', 'Rotate the CA.', 'advice'],
  'bundle-key': [
    'error',
    'A private key in the bundle is malformed or does not match its certificate.',
    'Restore the bundle, or run `ichor secrets import`.',
  ],
  'bundle-key-type': [
    'error',
    'A key in the bundle has a type that cannot work, such as ML-DSA.',
    'Follow the hint of the finding.',
  ],
  'bundle-not-yet-valid': ['error', 'A CA certificate is not valid yet.', "Check this computer's clock."],
  'bundle-token': ['error', 'A join token is malformed.', 'Restore the bundle, or run `ichor secrets import`.'],
  'history-not-checked': [
    'notice',
    'A part of the history was not searched, as in a shallow clone.',
    'Run the check in a complete clone.',
  ],
  'not-encrypted': [
    'error',
    'A file is named like an encrypted one, but is plain text.',
    'Run `ichor secrets encrypt`, or `sops encrypt` for a JSON or dotenv file.',
  ],
  'plaintext-auth-key': [
    'error',
    'A file in Git has a Tailscale key.',
    'Encrypt the file. If it was pushed, revoke the key.',
  ],
  'plaintext-bundle': [
    'warning',
    'The secrets bundle is not encrypted, or its SOPS rule has left a secret readable.',
    'Run `ichor secrets encrypt`.',
    'advice',
  ],
  'plaintext-encryption-secret': [
    'error',
    'A file in Git has the key that encrypts Secrets in etcd.',
    'Encrypt the file. If it was pushed, change the key.',
  ],
  'plaintext-identity': [
    'error',
    'A file in Git has an age identity.',
    'Remove the file. If it was pushed, change the identity.',
  ],
  'plaintext-key': ['error', 'A file in Git has a private key.', 'Encrypt the file. If it was pushed, change the key.'],
  'plaintext-secret': [
    'error',
    'A Kubernetes Secret, a bundle or a SOPS file in Git has a readable secret value.',
    'Run `ichor secrets encrypt`. If the file was pushed, change the value.',
  ],
  'plaintext-token': [
    'error',
    'A file in Git has a Talos or Kubernetes join token.',
    'Encrypt the file. If it was pushed, change the token.',
  ],
  'recipients-differ': [
    'warning or notice',
    'The keys that open a file are not those of its rule in `.sops.yaml`. It is a notice if the file only lacks age keys.',
    'Run `ichor secrets recipients`, or correct the rule.',
    'advice',
  ],
  'secret-in-history': [
    'error or warning',
    'A commit has a secret in the clear. It is an error for a CA key, the service account key, or an admin talosconfig or kubeconfig that still opens the cluster.',
    'Rotate the secrets that the message shows.',
    'advice',
  ],
  'sops-rules': [
    'error or warning',
    'A creation rule of `.sops.yaml` is missing, malformed or unusable.',
    'Fix the rule that the message shows.',
    'advice',
  ],
} as const satisfies RuleEntries;
