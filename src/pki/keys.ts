/**
 * Private keys in the PEM forms that Talos and Kubernetes write: `ED25519 PRIVATE KEY` (PKCS#8 under a label of Talos' own),
 * `EC PRIVATE KEY` (SEC 1) and `RSA PRIVATE KEY` (PKCS#1). Source: siderolabs/crypto, x509.
 */
import { createPrivateKey, createPublicKey, generateKeyPair, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { promisify } from 'node:util';
import { IchorError } from '../base/errors.ts';
import { firstPemBlock, renderPem } from './pem.ts';
import { isSoundRsa } from './rsa-numbers.ts';
import type { Random } from '../base/system.ts';
import { CURVES, isEcdsa, isRsa, rsaBits, type KeyAlgorithm } from './key-types.ts';

const generate = promisify(generateKeyPair);

const publicKeyEncoding = { type: 'spki', format: 'der' } as const;

/**
 * Generates a private key as PEM. Only RSA is slow enough to need the thread pool. Other keys are generated synchronously, because the
 * simulator's clock cannot see thread pool work, and would jump to the next deadline while a session waits for its client key.
 */
export async function generateKey(algorithm: KeyAlgorithm, random: Random): Promise<string> {
  if (isRsa(algorithm)) {
    if (random.rsaKey) return renderPem('RSA PRIVATE KEY', random.rsaKey());

    const { privateKey } = await generate('rsa', { modulusLength: rsaBits(algorithm) });
    return renderPem('RSA PRIVATE KEY', privateKey.export({ type: 'pkcs1', format: 'der' }));
  }

  if (isEcdsa(algorithm)) {
    const { privateKey } = generateKeyPairSync('ec', {
      namedCurve: CURVES[algorithm],
      publicKeyEncoding,
      privateKeyEncoding: { type: 'sec1', format: 'der' },
    });
    return renderPem('EC PRIVATE KEY', privateKey);
  }

  const { privateKey } = generateKeyPairSync('ed25519', {
    publicKeyEncoding,
    privateKeyEncoding: { type: 'pkcs8', format: 'der' },
  });

  return renderPem('ED25519 PRIVATE KEY', privateKey);
}

const DER_FORMS: Readonly<Record<string, 'pkcs1' | 'sec1'>> = { 'RSA PRIVATE KEY': 'pkcs1', 'EC PRIVATE KEY': 'sec1' };

/** Reads any of the forms above and PKCS#8. The error never quotes the text. */
export function readPrivateKey(pem: string): KeyObject {
  const block = firstPemBlock(pem, 'PRIVATE KEY');
  try {
    // Pass DER: with PEM, OpenSSL has to detect the format, which takes three times as long.
    const key = createPrivateKey({
      key: Buffer.from(block.der),
      format: 'der',
      type: DER_FORMS[block.label] ?? 'pkcs8',
    });
    if (key.asymmetricKeyType === 'rsa' && !isSoundRsa(key)) throw new Error('its RSA parameters are inconsistent');

    return key;
  } catch (cause) {
    throw new IchorError(
      'invalid-input',
      `the private key (${block.label}) cannot be read: its content is not a key in that format`,
      {
        hint: 'Encrypted PEM keys and SSH keys are not accepted; Talos writes ED25519, EC, RSA or PKCS#8 keys.',
        cause,
      },
    );
  }
}

/** Relabels a key for OpenSSL. Node's TLS rejects the label `ED25519 PRIVATE KEY`, although the body is standard PKCS#8. */
export function toOpenSslPem(pem: string): string {
  return pem.replaceAll('ED25519 PRIVATE KEY-----', 'PRIVATE KEY-----');
}

/** DER of the SubjectPublicKeyInfo that belongs to a private key. */
export function publicKeyDer(key: KeyObject): Uint8Array {
  return new Uint8Array(createPublicKey(key).export({ type: 'spki', format: 'der' }));
}
