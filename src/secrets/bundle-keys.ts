/** Decides which key types work in each place of a bundle, and which types new keys get. */
import { messageOf } from '../base/errors.ts';
import { algorithmOf, isMlDsa, isRsa, keyTypeOf, rsaBits, type KeyAlgorithm } from '../pki/key-types.ts';
import { readPrivateKey } from '../pki/keys.ts';
import { hasP384Authorities } from '../talos/key-support.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';

export type KeyName = keyof SecretsBundle['certs'];

/** The key type that `talosctl gen secrets` of this Talos version gives a CA. */
export function authorityAlgorithm(name: KeyName, talos: string): KeyAlgorithm {
  if (hasP384Authorities(talos)) return 'ecdsa-p384';

  return name === 'os' ? 'ed25519' : 'ecdsa-p256';
}

/** The key type that `talosctl rotate-ca` of this Talos version would choose, unless that is weaker than the current one. */
export function successorAlgorithm(name: KeyName, current: KeyAlgorithm, talos: string): KeyAlgorithm {
  // Systems outside the cluster verify service account tokens, so their signature algorithm must stay the same.
  if (name === 'k8sserviceaccount') return isRsa(current) ? `rsa-${Math.max(rsaBits(current), 4096)}` : current;

  // From 1.15 on, talosctl keeps every type of Talos CA except Ed25519.
  const isKept = name === 'os' && hasP384Authorities(talos) && current !== 'ed25519';
  if (isKept) return current;

  const usual = authorityAlgorithm(name, talos);

  return keyTypeOf(usual).strength < keyTypeOf(current).strength ? current : usual;
}

export interface KeyProblem {
  readonly message: string;
  readonly hint: string;
}

const NEW_BUNDLE =
  'For a new cluster, create a bundle with `ichor secrets generate`. For a running one, read its keys with `ichor secrets import --from-node ADDRESS`.';

export const ML_DSA_TALOS_CA: KeyProblem = {
  message:
    'is a post-quantum key (ML-DSA), with which Ichor cannot connect to Talos: Talos does not list ML-DSA among the certificate signatures of its TLS handshake, so Node.js sends it no client certificate',
  hint: 'For a new cluster, create a bundle without --with-pqc. For a running one, run `talosctl rotate-ca --with-pqc=false --kubernetes=false --dry-run=false`, then read the new keys with `ichor secrets import --from-node ADDRESS`.',
};

/** Explains why a readable key cannot work in its place. */
export function keyTypeProblem(name: KeyName, pem: string): KeyProblem | undefined {
  const key = readPrivateKey(pem);
  if (isMlDsa(key))
    return name === 'os'
      ? ML_DSA_TALOS_CA
      : { message: 'is a post-quantum key (ML-DSA), which Talos supports only for its own CA', hint: NEW_BUNDLE };

  let algorithm: KeyAlgorithm;

  try {
    algorithm = algorithmOf(key);
  } catch (reason) {
    return { message: messageOf(reason), hint: NEW_BUNDLE };
  }

  if (name === 'k8sserviceaccount' && algorithm === 'ed25519')
    return {
      message: 'is an Ed25519 key, but Kubernetes signs service account tokens only with RSA or ECDSA',
      hint: NEW_BUNDLE,
    };

  return isRsa(algorithm) ? rsaProblem(name, rsaBits(algorithm)) : undefined;
}

function rsaProblem(name: KeyName, bits: number): KeyProblem | undefined {
  const is = `is an RSA key of ${bits} bits`;
  if (bits < 1024) return { message: `${is}, but Talos and Kubernetes need at least 1024`, hint: NEW_BUNDLE };

  // Ichor verifies TLS servers against these two CAs only.
  if (bits < 2048 && (name === 'os' || name === 'k8s'))
    return {
      message: `${is}, but Node.js needs at least 2048 for TLS`,
      hint: 'Replace this CA with `talosctl rotate-ca`, then read the new keys with `ichor secrets import --from-node ADDRESS`.',
    };

  return undefined;
}
