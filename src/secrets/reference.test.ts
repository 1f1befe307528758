import { beforeAll, describe, expect, test } from 'vitest';
import type { SecretReference } from '../spec/model.ts';
import { systemRandom } from '../base/system.ts';
import { generateIdentity } from './age.ts';
import { findIdentities, splitWords } from './identities.ts';
import { createSecretResolver, describeReference, findUnresolved, type SecretResolverOptions } from './reference.ts';
import { encryptSops } from './sops/file.ts';
import { createRedactor } from './redact.ts';

let files: Record<string, string>;
let made: { readonly identity: string; readonly recipient: string };

beforeAll(async () => {
  made = await generateIdentity();
  const context = { file: 'keys', now: new Date(0), random: systemRandom };
  const keys = await encryptSops(
    'tailscale: tskey-1\nbmc:\n  ryzen: pass\n  empty: ""\n',
    { recipients: [made.recipient] },
    context,
  );
  files = { '/c/keys.sops.yaml': keys, '/c/token': 'from a file\n', '/abs/token': 'absolute', '/c/blank': '\n' };
});

const resolverWith = (options: Parameters<typeof createSecretResolver>[0]) =>
  createSecretResolver(options, createRedactor());

describe('references', () => {
  test.each([
    [{ kind: 'env', name: 'BMC' }, 'from env'],
    [{ kind: 'file', path: 'token' }, 'from a file'],
    [{ kind: 'file', path: '/abs/token' }, 'absolute'],
    [{ kind: 'sops', path: 'keys.sops.yaml', key: 'tailscale' }, 'tskey-1'],
    [{ kind: 'sops', path: 'keys.sops.yaml', key: 'bmc.ryzen' }, 'pass'],
    [{ kind: 'exec', command: ['pass', 'show', 'x'] }, 'ran pass show x'],
  ] satisfies readonly (readonly [SecretReference, string])[])(
    '%j is resolved in memory',
    async (reference, expected) => {
      const redactor = createRedactor();
      const resolver = createSecretResolver(sources(), redactor);

      await expect(resolver.resolve(reference)).resolves.toBe(expected);
      expect(redactor.holdsSecret(expected)).toBe(true);
    },
  );

  test('each reference is resolved once per run, even with concurrent callers', async () => {
    const calls: string[] = [];
    const resolver = resolverWith({
      ...sources(),
      exec: async (command) => {
        calls.push(command.join(' '));
        return 'x';
      },
    });
    const ask = () => resolver.resolve({ kind: 'exec', command: ['op', 'read'] });

    await Promise.all([ask(), ask(), ask()]);
    await ask();

    expect(calls).toEqual(['op read']);
  });

  test.each([
    [{ kind: 'env', name: 'NONE' }, 'not set'],
    [{ kind: 'env', name: 'EMPTY' }, 'is empty'],
    [{ kind: 'file', path: 'none' }, 'no such file'],
    [{ kind: 'file', path: 'blank' }, 'is empty'],
    [{ kind: 'sops', path: 'none.yaml', key: 'a' }, 'does not exist'],
    [{ kind: 'sops', path: 'keys.sops.yaml', key: 'nope' }, 'no single value'],
    [{ kind: 'sops', path: 'keys.sops.yaml', key: 'bmc.empty' }, 'is empty'],
    [{ kind: 'exec', command: ['fails'] }, 'the command failed'],
  ] satisfies readonly (readonly [SecretReference, string])[])(
    '%j has no value, and the error names the reference',
    async (reference, why) => {
      const failure = resolverWith(sources()).resolve(reference);

      await expect(failure).rejects.toMatchObject({
        code: 'secret-unavailable',
        message: expect.stringContaining(why),
      });
      await expect(failure).rejects.toThrow(reference.kind === 'sops' ? reference.path : describeReference(reference));
    },
  );

  test('errors never contain a secret value', async () => {
    const secret = 'SECRET-OUTPUT';
    const resolver = resolverWith({
      ...sources(),
      exec: () => Promise.reject(new Error(`Command failed: ${secret}`)),
    });

    const failure = await resolver.resolve({ kind: 'exec', command: ['x', secret] }).catch((reason: unknown) => reason);

    expect(
      JSON.stringify([failure, String(failure), Object(failure).hint, String(Object(failure).cause)]),
    ).not.toContain(secret);
  });
});

describe('placeholders', () => {
  test('an unsubstituted variable is reported with its position', () => {
    const text = 'a: 1\nkey: "x ${TAILSCALE_AUTHKEY}"\nshell: $${HOME} $HOME ${}\n';

    expect(findUnresolved(text)).toEqual([{ text: '${TAILSCALE_AUTHKEY}', line: 2, column: 9 }]);
  });
});

describe('identities', () => {
  test('come from every source that sops reads', async () => {
    const [file, command, home] = await Promise.all([generateIdentity(), generateIdentity(), generateIdentity()]);

    const found = await findIdentities({
      env: {
        SOPS_AGE_KEY: `${made.identity} `,
        SOPS_AGE_KEY_FILE: '/k',
        SOPS_AGE_KEY_CMD: `get "my key"`,
        HOME: '/home/me',
      },
      readFile: async (path) =>
        ({ '/k': `# c\n${file.identity}\n`, '/home/me/.config/sops/age/keys.txt': home.identity })[path],
      exec: async (words) => (words[1] === 'my key' ? command.identity : ''),
    });

    expect(found.keys).toEqual([made.identity, file.identity, command.identity, home.identity]);
  });

  test('an unusable source is listed without its content, and causes no error if another source works', async () => {
    const found = await findIdentities({
      env: { SOPS_AGE_KEY: 'AGE-SECRET-KEY-1QQQQ', SOPS_AGE_KEY_FILE: '/gone', XDG_CONFIG_HOME: '', HOME: '/home/me' },
      readFile: async (path) =>
        path === '/home/me/.config/sops/age/keys.txt'
          ? `AGE-PLUGIN-YUBIKEY-1SECRET\r\n${made.identity}\r\n`
          : undefined,
      exec: async () => '',
    });

    expect(found).toEqual({
      hasKeysOfSops: true,
      keys: [made.identity],
      looked: [
        'SOPS_AGE_KEY (no key, a damaged key)',
        'SOPS_AGE_KEY_FILE (/gone) (no such file)',
        '/home/me/.config/sops/age/keys.txt (1 key, a plugin identity, which only sops can use)',
      ],
    });
  });

  test.each([
    ['linux', { XDG_CONFIG_HOME: '/x', HOME: '/h' }, '/x'],
    ['linux', { HOME: '/h' }, '/h/.config'],
    ['darwin', { HOME: '/h' }, '/h/Library/Application Support or /h/.config'],
    ['darwin', { XDG_CONFIG_HOME: '/x', HOME: '/h' }, '/x'],
    ['win32', { AppData: 'C:/a', XDG_CONFIG_HOME: '/x' }, 'C:/a'],
  ])('on %s with %o the user’s key file is below %s', async (platform, env, folder) => {
    const asked: string[] = [];
    const readFile = async (path: string): Promise<undefined> => void asked.push(path);

    await findIdentities({ env, platform, readFile, exec: async () => '' });

    expect(asked).toEqual(folder.split(' or ').map((one) => `${one}/sops/age/keys.txt`));
  });

  test('commands are split as a shell would', () => {
    expect(splitWords(`op read 'a b' "c \\"d\\"" e\\ f`)).toEqual(['op', 'read', 'a b', 'c "d"', 'e f']);
  });
});

function sources(): SecretResolverOptions {
  return {
    folder: '/c',
    env: { BMC: 'from env', EMPTY: '' },
    readFile: async (path) => files[path],
    exec: (command) =>
      command[0] === 'fails' ? Promise.reject(new Error('no')) : Promise.resolve(`ran ${command.join(' ')}\n`),
    identities: async () => ({ keys: [made.identity], looked: [] }),
  };
}
