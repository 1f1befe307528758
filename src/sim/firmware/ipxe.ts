/**
 * Interprets the subset of iPXE that the generated scripts use: commands of the 2019 builds, `&&`, `||` and `;`, labels, `${…}` settings, and
 * `chain` over HTTP. Any other command is an error, as on an old ROM.
 */

export interface IpxeMachine {
  /** The iPXE settings that scripts can read, such as `netX/mac`, `uuid` and `serial`. */
  readonly settings: Readonly<Record<string, string>>;
  readonly fetch: (url: string) => Promise<Response>;
  /** Waits out a prompt's timeout; no key is ever pressed. If absent, prompts return at once. */
  readonly wait?: (ms: number) => Promise<void>;
  /** Runs DHCP for `ifconf` and returns the resulting settings, or undefined if no server answers. */
  readonly configure?: () => Promise<Readonly<Record<string, string>> | undefined>;
  /** If absent, a plain `sanboot` succeeds, and one that searches the disks fails. */
  readonly disk?: {
    readonly holds: 'talos' | 'windows' | 'nothing';
    /** Whether this build can boot a local disk on UEFI. That of 2019 cannot. */
    readonly isReadOnUefi: boolean;
  };
}

export type IpxeOutcome =
  | {
      readonly kind: 'boot';
      readonly kernel: string;
      readonly args: readonly string[];
      /** Initrd URLs, keyed by the name that the kernel command line uses. */
      readonly initrds: Readonly<Record<string, string>>;
      readonly fetched: readonly string[];
      readonly content: Buffer;
    }
  | { readonly kind: 'local'; readonly printed: readonly string[] }
  /** The script ran `exit` with this status, which returns control to the firmware. */
  | { readonly kind: 'exit'; readonly status: number };

interface Kernel {
  readonly url: string;
  readonly args: readonly string[];
  readonly content: Buffer;
}

interface Run {
  readonly machine: IpxeMachine;
  readonly settings: Record<string, string>;
  readonly printed: string[];
  readonly fetched: string[];
  kernel: Kernel | undefined;
  initrds: Record<string, string>;
}

type Step =
  | { readonly kind: 'ok' }
  | { readonly kind: 'failed' }
  | { readonly kind: 'goto'; readonly label: string }
  /** This script ends, and another one takes its place. */
  | { readonly kind: 'replace'; readonly text: string }
  | IpxeOutcome;

const MAX_CHAIN_DEPTH = 5;

export async function runIpxe(url: string, machine: IpxeMachine): Promise<IpxeOutcome> {
  const run: Run = {
    machine,
    settings: { ...machine.settings },
    printed: [],
    fetched: [],
    kernel: undefined,
    initrds: {},
  };
  const text = await fetched(run, url);

  return text === undefined ? { kind: 'exit', status: 1 } : runScript(run, text.toString(), 0);
}

async function runScript(run: Run, first: string, depth: number): Promise<IpxeOutcome> {
  if (depth > MAX_CHAIN_DEPTH) throw new Error('scripts chain to each other in an endless loop');
  for (let text = first; ;) {
    const outcome = await runLines(run, text, depth);
    if (outcome.kind !== 'replace') return outcome;
    ({ text } = outcome);
  }
}

async function runLines(
  run: Run,
  text: string,
  depth: number,
): Promise<IpxeOutcome | (Step & { readonly kind: 'replace' })> {
  const lines = text.replaceAll('\\\n', '').split('\n');
  if (lines[0] !== '#!ipxe') throw new Error(`not an iPXE script: ${JSON.stringify(lines[0])}`);

  for (let at = 0; at < lines.length; at += 1) {
    const line = (lines[at] ?? '').trim();
    if (line === '' || line.startsWith('#') || line.startsWith(':')) continue;

    const step = await runLine(run, line, depth);
    if (step.kind === 'ok') continue;
    if (step.kind === 'failed') return { kind: 'exit', status: 1 };
    if (step.kind !== 'goto') return step;

    at = lines.findIndex((candidate) => candidate.trim() === `:${step.label}`);
    if (at < 0) throw new Error(`no label ${step.label}`);
  }

  return { kind: 'exit', status: 0 };
}

/**
 * Runs commands left to right with shell semantics for `&&`, `||` and `;`. An empty command succeeds. Settings are expanded after splitting,
 * so each stays one word.
 */
async function runLine(run: Run, line: string, depth: number): Promise<Step> {
  let step: Step = { kind: 'ok' };
  const parts = line.replace(/\s#.*/, '').split(/(?:^|\s)(&&|\|\||;)(?=\s|$)/);

  for (let at = 0; at < parts.length; at += 2) {
    const after = parts[at - 1] ?? ';';
    if (after !== ';' && (after === '&&') !== (step.kind === 'ok')) continue;
    const words = (parts[at]?.match(/\S+/g) ?? []).map((word) => expandSettings(run, word));
    step = words.length === 0 ? { kind: 'ok' } : await runCommand(run, words, depth);
    if (step.kind !== 'ok' && step.kind !== 'failed') return step;
  }

  return step;
}

/** Expands `${…}` settings in the text. An unknown setting expands to nothing, as in iPXE. */
function expandSettings({ settings }: Run, text: string): string {
  return text.replaceAll(/\$\{([^}:]+)(?::(\w+))?\}/g, (_whole, name: string, form?: string) => {
    const value = settings[name] ?? '';
    if (form === 'uristring') return encodeURIComponent(value);
    return form === 'hexhyp' ? value.replaceAll(':', '-') : value;
  });
}

async function runCommand(run: Run, [name = '', ...words]: readonly string[], depth: number): Promise<Step> {
  const plain = words.filter((word) => word !== '--replace' && word !== '--autofree');
  switch (name) {
    case 'imgfree':
      run.kernel = undefined;
      run.initrds = {};
      return { kind: 'ok' };
    case 'echo':
      run.printed.push(words.join(' '));
      return { kind: 'ok' };
    case 'ifconf': {
      const settings = await (run.machine.configure?.() ?? {});
      Object.assign(run.settings, settings);
      return { kind: settings === undefined ? 'failed' : 'ok' };
    }
    case 'prompt':
      await run.machine.wait?.(Number(words[words.indexOf('--timeout') + 1]) || 0);
      return { kind: 'failed' };
    case 'goto':
      return { kind: 'goto', label: words[0] ?? '' };
    case 'kernel': {
      const [url = '', ...args] = plain;
      const content = await fetched(run, url);
      if (content === undefined) return { kind: 'failed' };
      run.kernel = { url, args, content };
      return { kind: 'ok' };
    }
    case 'initrd': {
      const isNamed = plain[0] === '--name';
      const url = (isNamed ? plain[2] : plain[0]) ?? '';
      if ((await fetched(run, url)) === undefined) return { kind: 'failed' };
      run.initrds[(isNamed ? plain[1] : url.split('/').at(-1)) ?? ''] = url;
      return { kind: 'ok' };
    }
    case 'boot': {
      if (run.kernel === undefined) return { kind: 'failed' };
      const { url: kernel, args, content } = run.kernel;
      return { kind: 'boot', kernel, args, content, initrds: run.initrds, fetched: run.fetched };
    }
    case 'chain': {
      const script = await fetched(run, plain[0] ?? '');
      if (script === undefined) return { kind: 'failed' };
      const text = script.toString();
      return words.includes('--replace') ? { kind: 'replace', text } : runScript(run, text, depth + 1);
    }
    case 'sanboot':
      return bootsDisk(run, words) ? { kind: 'local', printed: run.printed } : { kind: 'failed' };
    case 'exit':
      return { kind: 'exit', status: Number(words[0] ?? 0) };
    default:
      return { kind: runSettingsCommand(run, name, words) ? 'ok' : 'failed' };
  }
}

/** `sanboot` returns to the script if it finds nothing to boot (iPXE's int13.c and efi_block.c). */
function bootsDisk({ machine: { disk }, settings }: Run, words: readonly string[]): boolean {
  const isSearch = words.includes('--label') || words.includes('--extra');
  if (disk === undefined) return !isSearch;
  if (disk.holds === 'nothing') return false;
  return settings['platform'] === 'pcbios' || (disk.isReadOnUefi && (!isSearch || disk.holds === 'talos'));
}

function runSettingsCommand({ settings }: Run, name: string, [first = '', second]: readonly string[]): boolean {
  if (name === 'isset') return first !== '';
  if (name === 'iseq') return first === second;
  if (name === 'inc') settings[first] = String(Number(settings[first] ?? 0) + 1);
  else if (name === 'clear') settings[first] = '';
  else throw new Error(`the 2019 build of iPXE has no command ${JSON.stringify(name)}`);
  return true;
}

async function fetched(run: Run, url: string): Promise<Buffer | undefined> {
  const response = await run.machine.fetch(url).catch(() => undefined);
  if (response?.ok !== true) {
    await response?.body?.cancel();
    return undefined;
  }

  const content = await response.arrayBuffer().catch(() => undefined);
  if (content !== undefined) run.fetched.push(url);
  return content && Buffer.from(content);
}
