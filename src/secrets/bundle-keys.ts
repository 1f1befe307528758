/** Decides which key types work in each place of a bundle, and which types new keys get. */
import { messageOf } from '../base/errors.ts';
import { algorithmOf, isEcdsa, isMlDsa, isRsa, keyTypeOf, rsaBits, type KeyAlgorithm } from '../pki/key-types.ts';
import { isSeedOnly, readPrivateKey } from '../pki/keys.ts';
import { hasP384Authorities, supportsMlDsa } from '../talos/key-support.ts';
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
  if (isKept || isMlDsa(current)) return current;

  const usual = authorityAlgorithm(name, talos);

  return keyTypeOf(usual).strength < keyTypeOf(current).strength ? current : usual;
}

export interface KeyProblem {
  readonly message: string;
  readonly hint: string;
}

const NEW_BUNDLE =
  'For a new cluster, create a bundle with `ichor secrets generate`. For a running one, read its keys with `ichor secrets import --from-node ADDRESS`.';

/** Explains why a readable key cannot work in its place. `talos` is the oldest version among the nodes, if that is known. */
export function keyTypeProblem(name: KeyName, pem: string, talos: string | undefined): KeyProblem | undefined {
  const key = readPrivateKey(pem);
  let algorithm: KeyAlgorithm;

  try {
    algorithm = algorithmOf(key);
  } catch (reason) {
    return { message: messageOf(reason), hint: NEW_BUNDLE };
  }

  const is = `is an ${keyTypeOf(algorithm).title} key`;
  if (name === 'k8sserviceaccount' && !isRsa(algorithm) && !isEcdsa(algorithm))
    return { message: `${is}, but Kubernetes signs service account tokens only with RSA or ECDSA`, hint: NEW_BUNDLE };

  if (isRsa(algorithm)) return rsaProblem(name, rsaBits(algorithm));
  if (!isMlDsa(algorithm)) return undefined;

  if (name !== 'os') return { message: `${is}, which Talos supports only for its own CA (certs.os)`, hint: NEW_BUNDLE };

  if (algorithm === 'ml-dsa-44')
    return {
      message: `${is}, but the default TLS settings of Node.js allow only ML-DSA-65 and ML-DSA-87`,
      hint: NEW_BUNDLE,
    };

  if (!isSeedOnly(pem))
    return {
      message: `${is} in the expanded form, but Talos reads only the seed form`,
      hint: 'Convert it with `openssl pkey -provparam ml-dsa.output_formats=seed-only`.',
    };

  if (talos !== undefined && !supportsMlDsa(talos))
    return {
      message: `${is}, which needs Talos 1.15 or later on every node, but a node has ${talos}`,
      hint: 'Set `talos` to v1.15.0 or later for all nodes. Older nodes need a bundle that was generated without --with-pqc.',
    };

  return undefined;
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
