import { describe, expect, it } from 'vitest';
import { inlineConfigOf } from '../../sim/machine/inline-config.ts';
import { configArguments, inlineConfig, isTrustedRoot, trustedRoot } from './kernel-arguments.ts';

const AUTHORITY = '-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n';

describe('kernel arguments for the config server', () => {
  it("give the server's URL, the identity fields to send, and the CA to trust", () => {
    const line = configArguments('https://10.0.4.2:8443', AUTHORITY);

    expect(line.slice(0, -1)).toEqual([
      'talos.config=https://10.0.4.2:8443/config',
      'talos.config.oauth.client_id=ichor',
      'talos.config.oauth.extra_variable=uuid',
      'talos.config.oauth.extra_variable=mac',
      'talos.config.oauth.extra_variable=serial',
    ]);
    expect(inlineConfigOf(line, 'talos.config.early')).toBe(trustedRoot(AUTHORITY));
  });

  it('count as public only if the embedded config holds nothing but the CA certificate', () => {
    const [own = ''] = configArguments('https://10.0.4.2:8443', AUTHORITY).slice(-1);
    const early = (text: string): string => `talos.config.early=${inlineConfig(text)}`;

    expect(isTrustedRoot(own)).toBe(true);
    for (const other of [
      early(`${trustedRoot(AUTHORITY)}---\nversion: v1alpha1\nmachine: { token: abc }\n`),
      early(trustedRoot('-----BEGIN PRIVATE KEY-----\nMIIB\n')),
      own.replace('early', 'inline'),
      `${own.slice(0, -4)}AAAA`,
      'talos.config.early=KLUv',
    ])
      expect(isTrustedRoot(other), other).toBe(false);
  });

  it.for([0, 1, 131_072, 131_073, 400_000])('an inline config of %i characters round-trips', (length) => {
    const text = 'x'.repeat(length);

    expect(inlineConfigOf([`talos.config.inline=${inlineConfig(text)}`], 'talos.config.inline')).toBe(text);
  });
});
