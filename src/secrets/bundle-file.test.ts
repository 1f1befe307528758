import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync, existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { systemRandom } from '../base/system.ts';
import { generateIdentity } from './age.ts';
import { type Identities } from './identities.ts';
import { createBundle, draftBundle, loadBundle, loadRequiredBundle, type CreateBundleOptions } from './bundle-file.ts';
import { parseBundle, renderBundle } from './bundle.ts';
import { createRedactor, secretValuesOf } from './redact.ts';
import { decryptSops } from './sops/file.ts';

const bundle = parseBundle(
  readFileSync(new URL('../../test/fixtures/secrets/d-contract-1.14.yaml', import.meta.url), 'utf8'),
);
let folder: string;
let identity: { readonly identity: string; readonly recipient: string };

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ichor-bundle-'));
  identity = await generateIdentity();
});

afterEach(() => rmSync(folder, { recursive: true, force: true }));

describe('a new bundle', () => {
  test('is encrypted before it is written, has mode 0600, and decrypts to the same bundle', async () => {
    const path = join(folder, 'talsecret.sops.yaml');

    const created = await createBundle({
      ...options(path),
      protection: { kind: 'recipients', recipients: [identity.recipient] },
    });

    expect(created).toMatchObject({ origin: 'created', isEncrypted: true, warnings: [], bundle });
    expect(readdirSync(folder)).toEqual(['talsecret.sops.yaml']);
    expect(createRedactor(secretValuesOf(bundle)).holdsSecret(readFileSync(path, 'utf8'))).toBe(false);
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect(await decryptSops(readFileSync(path, 'utf8'), path, await identities())).toBe(renderBundle(bundle));
    expect(await loadBundle({ path, identities })).toMatchObject({ origin: 'loaded', isEncrypted: true, bundle });
  });

  test('may refer to environment variables, and the error lists any that are unset', async () => {
    const path = join(folder, 'talsecret.yaml');
    const identities = () => Promise.reject(new Error('it is not encrypted'));
    const secrets = secretValuesOf(bundle);
    const env = Object.fromEntries(secrets.map((secret, index) => [`SECRET_${index}`, secret]));
    let text = renderBundle(bundle);
    for (const [index, secret] of secrets.entries()) text = text.replace(secret, () => `\${SECRET_${index}}`);

    writeFileSync(path, text);
    expect(await loadBundle({ path, identities, env })).toMatchObject({ bundle, warnings: [] });
    await expect(loadBundle({ path, identities })).rejects.toThrow('these variables are not set: SECRET_0');

    // The other secrets are still in the file.
    writeFileSync(path, renderBundle(bundle).replace(bundle.trustdinfo.token, '${SECRET_2}'));
    expect(await loadBundle({ path, identities, env })).toMatchObject({
      bundle,
      warnings: expect.arrayContaining([expect.stringContaining('in the clear')]),
    });
  });

  test.each([
    ['op://home/talos/token', {}, 'ref+op://'],
    ['"{{ op://home/talos/token }}"', {}, 'ref+op://'],
    ['${TOKEN}', { TOKEN: 'op://home/talos/token' }, 'op run -- ichor plan'],
  ])('with the value %s says how 1Password can supply it', async (value, env, hint) => {
    const path = join(folder, 'talsecret.yaml');
    writeFileSync(path, renderBundle(bundle).replace(bundle.trustdinfo.token, value));

    await expect(
      loadBundle({ path, env, identities: () => Promise.reject(new Error('it is not encrypted')) }),
    ).rejects.toMatchObject({ hint: expect.stringContaining(hint) });
  });

  test('follows .sops.yaml', async () => {
    writeFileSync(
      join(folder, '.sops.yaml'),
      `creation_rules:\n  - path_regex: secrets\\.sops\\.yaml$\n    age: ${identity.recipient}\n`,
    );
    const path = join(folder, 'secrets.sops.yaml');

    await createBundle(options(path));

    expect(readFileSync(path, 'utf8')).toContain(`recipient: ${identity.recipient}`);
    await expect(createBundle(options(join(folder, 'other.yaml')))).rejects.toThrow(
      'no creation rule that matches other.yaml',
    );
  });

  test('is refused under a rule that would leave secrets in the clear', async () => {
    writeFileSync(
      join(folder, '.sops.yaml'),
      `creation_rules:\n  - encrypted_regex: ^key$\n    age: ${identity.recipient}\n`,
    );

    await expect(createBundle(options(join(folder, 's.yaml')))).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringContaining('encrypted_regex'),
    });
    expect(existsSync(join(folder, 's.yaml'))).toBe(false);
  });

  test('is written unencrypted only on request, and never to a *.sops.yaml file', async () => {
    const clear = { kind: 'plaintext' } as const;

    await expect(createBundle(options(join(folder, 'secrets.yaml')))).rejects.toMatchObject({
      code: 'secret-unavailable',
    });
    await expect(
      createBundle({ ...options(join(folder, 'secrets.sops.yaml')), protection: clear }),
    ).rejects.toMatchObject({ code: 'refused' });
    expect(readdirSync(folder)).toEqual([]);

    const written = await createBundle({ ...options(join(folder, 'secrets.yaml')), protection: clear });
    expect(written.warnings).toEqual([expect.stringContaining('in the clear')]);
    expect(readFileSync(written.path, 'utf8')).toBe(renderBundle(bundle));
    expect(statSync(written.path).mode & 0o777).toBe(0o600);
  });

  test('never overwrites an existing file, whatever its content', async () => {
    const path = join(folder, 'secrets.yaml');
    writeFileSync(path, 'not a bundle');

    await expect(createBundle({ ...options(path), protection: { kind: 'plaintext' } })).rejects.toMatchObject({
      code: 'refused',
    });
    expect(readFileSync(path, 'utf8')).toBe('not a bundle');
  });

  test('is created by exactly one of several concurrent callers', async () => {
    const path = join(folder, 'secrets.yaml');
    const content = { kind: 'new', talos: 'v1.2' } as const;
    const make = () => createBundle({ ...options(path), content, protection: { kind: 'plaintext' } });

    const together = await Promise.allSettled([make(), make(), make()]);

    const made = together.flatMap((result) => (result.status === 'fulfilled' ? [result.value.bundle] : []));
    expect(made).toEqual([(await loadBundle({ path, identities }))?.bundle]);
    expect(readdirSync(folder)).toEqual(['secrets.yaml']);
  });

  test('is not written to disk until `keep` is called', async () => {
    const path = join(folder, 'secrets.yaml');

    const draft = await draftBundle({ ...options(path), protection: { kind: 'plaintext' } });

    expect(readdirSync(folder)).toEqual([]);
    expect(await draft.keep()).toMatchObject({ origin: 'created', bundle: await draft.bundle.whole });
    await expect(draft.keep()).rejects.toMatchObject({ code: 'refused' });
  });
});

describe('loading a bundle', () => {
  test('warns if it is unencrypted, and again if other users can read it', async () => {
    const path = join(folder, 'talsecret.yaml');
    writeFileSync(path, renderBundle(bundle).replaceAll('    ', '  '), { mode: 0o644 });

    const loaded = await loadBundle({ path, identities });

    expect(loaded).toMatchObject({ bundle, isEncrypted: false });
    expect(loaded?.warnings).toEqual([expect.stringContaining('in the clear'), expect.stringContaining('chmod 600')]);
  });

  test('fails if a key does not match its certificate, and warns about an expired CA', async () => {
    const path = join(folder, 'secrets.yaml');
    const ending = { path, identities, now: new Date('2036-01-01') };

    writeFileSync(path, renderBundle(bundle), { mode: 0o600 });
    const loaded = await loadBundle(ending);
    writeFileSync(
      path,
      renderBundle({
        ...bundle,
        certs: { ...bundle.certs, etcd: { ...bundle.certs.etcd, key: bundle.certs.k8s.key } },
      }),
    );

    expect(loaded?.warnings).toHaveLength(5);
    expect(loaded?.warnings).toContainEqual(expect.stringContaining('certs.os.crt: expired on 2035-'));
    await expect(loadBundle(ending)).rejects.toThrow('certs.etcd.key: does not match its certificate');
  });

  test('reports a missing age key and a missing file differently', async () => {
    const path = join(folder, 's.sops.yaml');
    await createBundle({ ...options(path), protection: { kind: 'recipients', recipients: [identity.recipient] } });
    const nobody = async (): Promise<Identities> => ({ keys: [], looked: ['SOPS_AGE_KEY (no key)'] });

    await expect(loadBundle({ path, identities: nobody })).rejects.toMatchObject({ code: 'secret-unavailable' });
    await expect(loadRequiredBundle({ path: join(folder, 'none.yaml'), identities })).rejects.toMatchObject({
      code: 'not-found',
    });
    expect(await loadBundle({ path: join(folder, 'none.yaml'), identities })).toBeUndefined();
  });
});

function options(path: string): CreateBundleOptions {
  return { path, now: new Date('2026-03-01'), random: systemRandom, content: { kind: 'given', bundle } };
}

async function identities(): Promise<Identities> {
  return { keys: [identity.identity], looked: [] };
}
