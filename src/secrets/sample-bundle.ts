/** Secrets for configs that are only read, and never sent to a machine. */
import { renderPem } from '../pki/pem.ts';
import type { Random } from '../base/system.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import { encodePair, generateBundle } from './bundle.ts';

/** A fixed certificate whose private key nobody has. Generating one would take a tenth of the run time of `ichor check`. */
const CERTIFICATE = `-----BEGIN CERTIFICATE-----
MIIBQjCB9aADAgECAhBeLv1zQqasWOEJPcM5aDi3MAUGAytlcDARMQ8wDQYDVQQK
EwZzYW1wbGUwIBcNMDAwMTAxMDAwMDAwWhgPMjk5OTEyMzEwMDAwMDBaMBExDzAN
BgNVBAoTBnNhbXBsZTAqMAUGAytlcAMhAFLuCKyfBxQwZiNTjBL3VC14XaxHJaTH
NqbcaRZYIh7co2EwXzAOBgNVHQ8BAf8EBAMCAoQwHQYDVR0lBBYwFAYIKwYBBQUH
AwEGCCsGAQUFBwMCMA8GA1UdEwEB/wQFMAMBAf8wHQYDVR0OBBYEFGGruYhM5zz7
ZqbWd/lOZosmrgBZMAUGAytlcANBABzsVMIMokqiDCFXAPDQ+TJeTviHM/1HsJfD
5vovDE3+RHzKAK2E0JVWT6Y4BdWiqXiQJGRAcu7B7OvDolg1Dg0=
-----END CERTIFICATE-----
`;
/** The header of the 32 bytes of an Ed25519 key in PKCS#8 (RFC 8410). */
const ED25519_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');

/** Every value parses correctly, but the keys do not match the certificates. */
export function sampleBundle(talos: string, random: Random): Promise<SecretsBundle> {
  const key = renderPem('ED25519 PRIVATE KEY', Buffer.concat([ED25519_PREFIX, random.bytes(32)]));
  const sample = encodePair({ crt: CERTIFICATE, key });
  const certs = {
    etcd: sample,
    k8s: sample,
    k8saggregator: sample,
    k8sserviceaccount: { key: sample.key },
    os: sample,
  };

  // Any time will do, because no certificate is generated.
  return generateBundle({ talos, now: new Date(0), random, certs });
}
