/**
 * The age identities that files are opened with, from every place where `sops` looks (its age/keysource.go). What is wrong with one
 * place is no error while another has a key that fits: it is told when none does.
 */
import { messageOf } from '../base/errors.ts';
import { counted } from '../base/plural.ts';
import { recipientOf } from './age.ts';

/** The outside sources that may be asked for identities; all of them are arguments. */
export interface IdentitySources {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** As Node names it; it decides where a user's configuration is. Default: Linux. */
  readonly platform?: string;
  /** Undefined when there is no such file. */
  readonly readFile: (path: string) => Promise<string | undefined>;
  /** Standard output of a command given as words. */
  readonly exec: (command: readonly string[], env: Readonly<Record<string, string>>) => Promise<string>;
}

export interface Identities {
  /** `AGE-SECRET-KEY-…` texts. */
  readonly keys: readonly string[];
  /** Where they came from, and where nothing was found: for the message when none of them fits. */
  readonly looked: readonly string[];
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
  for (const place of places) found.push(await lookIn(place));
  return { keys: [...new Set(found.flatMap(({ keys }) => keys))], looked: found.map(({ told }) => told) };
}

/** The file that sops reads, and in which a new key belongs. */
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
  readonly told: string;
}

async function lookIn({ name, read }: KeySource): Promise<Found> {
  let text: string | undefined;
  try {
    text = await read();
  } catch (reason) {
    // The error of a command holds what it printed, which may be the key.
    return { keys: [], told: `${name} (${name === 'SOPS_AGE_KEY_CMD' ? 'the command failed' : messageOf(reason)})` };
  }
  if (text === undefined) return { keys: [], told: `${name} (${name.includes('/') ? 'no such file' : 'not set'})` };
  const { keys: written, others: unusable } = parseIdentities(text);
  const keys: string[] = [];
  for (const key of written) if (await isWhole(key)) keys.push(key);
  const others = keys.length === written.length ? unusable : [...new Set([...unusable, DAMAGED])];
  const count = keys.length === 0 ? 'no key' : counted(keys.length, 'key');
  return { keys, told: `${name} (${[count, ...others].join(', ')})` };
}

const DAMAGED = 'a damaged key';

/** Keys carry a checksum: one with a letter lost in copying would make a good file look damaged. */
async function isWhole(key: string): Promise<boolean> {
  try {
    await recipientOf(key);
    return true;
  } catch {
    return false;
  }
}

/** Where Go's `os.UserConfigDir` is, and on a Mac XDG_CONFIG_HOME before it. An empty variable counts as none. */
function configFolder(env: IdentitySources['env'], platform: string | undefined): string | undefined {
  const [xdg = '', home = ''] = [env['XDG_CONFIG_HOME'], env['HOME']];
  if (platform === 'win32') return env['AppData'] ?? env['APPDATA'];
  if (xdg !== '') return platform === 'darwin' || xdg.startsWith('/') ? xdg : undefined;
  if (home === '') return undefined;
  return platform === 'darwin' ? `${home}/Library/Application Support` : `${home}/.config`;
}

/** One key a line or word; comments are skipped. `others` names what cannot be used here, and never shows it. */
function parseIdentities(text: string): {
  readonly keys: readonly string[];
  readonly others: readonly string[];
} {
  if (/^\s*-----BEGIN AGE/.test(text) || text.startsWith('age-encryption.org/'))
    return { keys: [], others: ['a key under a passphrase, which only sops can use'] };
  if (/^\s*-----BEGIN /.test(text)) return { keys: [], others: ['an SSH or PEM key, which only sops can use'] };
  const lines = text.split('\n').filter((line) => !line.trimStart().startsWith('#'));
  const words = lines.flatMap((line) => line.split(/\s+/)).filter((word) => word !== '');
  const keys = words.filter((word) => /^AGE-SECRET-KEY-(?:PQ-)?1[A-Z0-9]+$/.test(word));
  const others = words
    .filter((word) => !keys.includes(word))
    .map((word) =>
      word.startsWith('AGE-PLUGIN-')
        ? 'a plugin identity, which only sops can use'
        : word.startsWith('AGE-SECRET-KEY-')
          ? DAMAGED
          : 'text that is no key',
    );
  return { keys, others: [...new Set(others)] };
}

/** Words as a shell would split them, with quotes and backslashes but without any expansion. */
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
