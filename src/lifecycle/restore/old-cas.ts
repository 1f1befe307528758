/** Tells which CAs in a backup the control planes have replaced since. */
import { createHash } from 'node:crypto';
import { usesOneOf } from '../../observe/machine-config/secret-stages.ts';
import { encodePem } from '../../secrets/bundle.ts';
import { configValues } from '../../talos/config-values.ts';

/** True if this config has a Kubernetes CA, and it is another one. */
export function isOtherKubernetesCa(pem: string, config: string): boolean {
  return usesOneOf(config, 'kubernetes-ca', [{ crt: encodePem(pem), key: '' }]) === false;
}

/** The ids of the certificates that occur in none of the configs, neither as PEM nor in base64. */
export function unknownCertificates(pems: readonly string[], configs: readonly string[]): readonly string[] {
  const texts = textsIn(configs.map((config) => configValues(config)));
  const known = texts.flatMap((text) => [text, Buffer.from(text, 'base64').toString()]).map(withoutSpace);
  return pems.filter((pem) => !known.some((text) => text.includes(withoutSpace(pem)))).map(certificateId);
}

/** Names a certificate in a plan. */
export function certificateId(pem: string): string {
  return createHash('sha256').update(withoutSpace(pem)).digest('hex').slice(0, 16);
}

/** All texts at any depth of a parsed config. */
export function textsIn(value: unknown): readonly string[] {
  if (typeof value === 'object' && value !== null) return Object.values(value).flatMap(textsIn);
  return typeof value === 'string' ? [value] : [];
}

function withoutSpace(text: string): string {
  return text.replaceAll(/\s/g, '');
}
