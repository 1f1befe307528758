/**
 * Finds age identities in the same sources as `sops` (age/keysource.go). A problem with one source is reported only if no source has a
 * matching key.
 */
import { secretCommandFailure } from '../base/program.ts';
import { messageOf } from '../base/errors.ts';
import { counted } from '../base/plural.ts';
import { recipientOf } from './age.ts';
import type { SopsProgram } from './sops/sops-keys.ts';

/** Injected access to the environment, files and commands that can supply identities. */
export interface IdentitySources {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** A `process.platform` value, which determines the user's config folder. Default: Linux. */
  readonly platform?: string;
  /** Undefined when there is no such file. */
  readonly readFile: (path: string) => Promise<string | undefined>;
  /** Runs a command and returns its standard output. */
  readonly exec: (command: readonly string[], env: Readonly<Record<string, string>>) => Promise<string>;
}

export interface Identities {
  /** `AGE-SECRET-KEY-…` texts. */
  readonly keys: readonly string[];
  /** Each source that was searched, with its result. Shown if no key matches. */
  readonly looked: readonly string[];
  /** A source has a key that only `sops` can use, such as one with a passphrase. */
  readonly hasKeysOfSops?: boolean;
  /** Absent if the program may not run. */
  readonly sops?: SopsProgram;
}

/** SOPS_AGE_KEY, SOPS_AGE_KEY_FILE, SOPS_AGE_KEY_CMD and `sops/age/keys.txt` in the user's configuration folder. */
export async function findIdentities(sources: IdentitySources): Promise<Identities> {
  const { env } = sources;
  const places: KeySource[] = [];
  const add = (name: string, read: () => Promise<string | undefined>): void => void places.push({ name, read });
  const { SOPS_AGE_KEY: text, SOPS_AGE_KEY_FILE: file, SOPS_AGE_KEY_CMD: command } = env;
  add('SOPS_AGE_KEY', async () => text);
  if (file !== undefined) add(`SOPS_AGE_KEY_FILE (${file})`, () => sources.readFile(file));
  if (command !== undefined) add('SOPS_AGE_KEY_CMD', () => sources.exec(splitWords(command), {}));

  // Instructions for Linux put the key into ~/.config, and people follow them on a Mac too.
  const platforms = sources.platform === 'darwin' ? ['darwin', 'linux'] : [sources.platform];
  for (const folder of new Set(platforms.flatMap((platform) => configFolder(env, platform) ?? []))) {
    const path = `${folder}/sops/age/keys.txt`;
    add(path, () => sources.readFile(path));
  }

  const found: Found[] = [];
  for (const place of places) found.push(await readKeySource(place));

  return {
    keys: [...new Set(found.flatMap(({ keys }) => keys))],
    looked: found.map(({ summary }) => summary),
    hasKeysOfSops: found.some(({ hasKeysOfSops }) => hasKeysOfSops) || undefined,
  };
}

/** The hint for a file that none of the keys opens. A running cluster still holds its secrets, so a lost key has a way back. */
export function missingKeyHint({ looked }: Pick<Identities, 'looked'>): string {
  return `Looked in: ${looked.join('; ') || 'nowhere'}. Set SOPS_AGE_KEY_FILE to the file that contains the private key. If the key is lost but you have an admin talosconfig, run \`ichor import cluster --own-key\` in an empty directory to recover the secrets from the running cluster (see docs/guide/secrets.md).`;
}

/** The key file that sops reads. New keys are saved there. */
export function keyFileOf({ env, platform }: Pick<IdentitySources, 'env' | 'platform'>): string | undefined {
  const folder = configFolder(env, platform);
  return env['SOPS_AGE_KEY_FILE'] || (folder && `${folder}/sops/age/keys.txt`);
}

interface KeySource {
  readonly name: string;
  readonly read: () => Promise<string | undefined>;
}

interface Found {
  readonly keys: readonly string[];
  readonly summary: string;
  readonly hasKeysOfSops?: boolean;
}

async function readKeySource({ name, read }: KeySource): Promise<Found> {
  let text: string | undefined;
  try {
    text = await read();
  } catch (reason) {
    const why = name === 'SOPS_AGE_KEY_CMD' ? secretCommandFailure(reason) : messageOf(reason);
    return { keys: [], summary: `${name} (${why})` };
  }

  if (text === undefined) return { keys: [], summary: `${name} (${name.includes('/') ? 'no such file' : 'not set'})` };

  const { keys: written, others: unusable } = parseIdentities(text);
  const keys: string[] = [];
  for (const key of written) if (await hasValidChecksum(key)) keys.push(key);
  const others = keys.length === written.length ? unusable : [...new Set([...unusable, DAMAGED])];
  const count = keys.length === 0 ? 'no key' : counted(keys.length, 'key');
  const hasKeysOfSops = others.some((one) => Object.values(KEYS_OF_SOPS).includes(one));

  return { keys, summary: `${name} (${[count, ...others].join(', ')})`, hasKeysOfSops };
}

const DAMAGED = 'a damaged key';
const KEYS_OF_SOPS = {
  locked: 'a passphrase-protected key, which only sops can use',
  pem: 'an SSH or PEM key, which only sops can use',
  plugin: 'a plugin identity, which only sops can use',
};

/** Verifies the key's checksum. A miscopied key would otherwise make a good file look damaged. */
async function hasValidChecksum(key: string): Promise<boolean> {
  try {
    await recipientOf(key);
    return true;
  } catch {
    return false;
  }
}

/** Like Go's `os.UserConfigDir`, except that XDG_CONFIG_HOME also takes precedence on macOS. An empty variable counts as unset. */
function configFolder(env: IdentitySources['env'], platform: string | undefined): string | undefined {
  const xdg = env['XDG_CONFIG_HOME'] ?? '';
  const home = env['HOME'] ?? '';
  if (platform === 'win32') return env['AppData'] ?? env['APPDATA'];
  if (xdg !== '') return platform === 'darwin' || xdg.startsWith('/') ? xdg : undefined;
  if (home === '') return undefined;
  return platform === 'darwin' ? `${home}/Library/Application Support` : `${home}/.config`;
}

/** Parses whitespace-separated keys and skips comments. `others` describes unusable entries without revealing them. */
function parseIdentities(text: string): {
  readonly keys: readonly string[];
  readonly others: readonly string[];
} {
  if (/^\s*-----BEGIN AGE/.test(text) || text.startsWith('age-encryption.org/'))
    return { keys: [], others: [KEYS_OF_SOPS.locked] };
  if (/^\s*-----BEGIN /.test(text)) return { keys: [], others: [KEYS_OF_SOPS.pem] };

  const lines = text.split('\n').filter((line) => !line.trimStart().startsWith('#'));
  const words = lines.flatMap((line) => line.split(/\s+/)).filter((word) => word !== '');
  const keys = words.filter((word) => /^AGE-SECRET-KEY-(?:PQ-)?1[A-Z0-9]+$/.test(word));
  const others = words
    .filter((word) => !keys.includes(word))
    .map((word) =>
      word.startsWith('AGE-PLUGIN-')
        ? KEYS_OF_SOPS.plugin
        : word.startsWith('AGE-SECRET-KEY-')
          ? DAMAGED
          : 'text that is not a key',
    );

  return { keys, others: [...new Set(others)] };
}

/** Splits a command into words like a shell. Handles quotes and backslashes, but expands nothing. */
export function splitWords(command: string): readonly string[] {
  const words: string[] = [];
  const pattern = /(?:[^\s"'\\]|\\.|"(?:[^"\\]|\\.)*"|'[^']*')+/gs;

  for (const [word] of command.matchAll(pattern)) {
    words.push(
      word.replaceAll(
        /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)/gs,
        (_, single?: string, double?: string, escaped?: string) => {
          return single ?? double?.replaceAll(/\\(.)/gs, '$1') ?? escaped ?? '';
        },
      ),
    );
  }

  return words;
}
