/**
 * Imports a matchbox data folder, in which groups select machines and profiles define what they boot. Files are looked up by name, as in
 * matchbox. Unlike matchbox, this also reads files with `#` comments.
 */
import { commandLine, keyOf } from '../../catalog/kernel-args/kernel-args.ts';
import { tagOf, tryParseVersion } from '../../catalog/version.ts';
import { kubernetesRange, NEWEST } from '../../catalog/versions.ts';
import { IchorError } from '../../base/errors.ts';
import { parseJsonFile } from '../../base/json-file.ts';
import { isRecord, mapAt } from '../patch-facts.ts';
import type { DraftNode } from './draft.ts';
import { factorOutSharedValues } from './factored.ts';
import type { ConfigFile, MachineFacts } from './machine-configs.ts';
import type { ImportNote } from './note.ts';
import { asText, textList } from './plain-yaml.ts';
import type { PlainMap } from './plain-yaml.ts';
import { holdsSecret, secretsOfDocuments } from './hidden-values.ts';
import { freeNodeName, nodeNameOf } from './node-name.ts';
import { specText } from './write-spec.ts';

export interface MatchboxMachine {
  /** The group's file name, by which matchbox knows it. */
  readonly id: string;
  readonly macs: readonly string[];
  readonly uuid?: string;
  readonly serial?: string;
  readonly talos?: string;
  /** The profile's kernel arguments, minus this Talos version's defaults. */
  readonly kernelArgs: readonly string[];
  readonly arch: 'amd64' | 'arm64';
  /** The origin of the machine's config URL. */
  readonly server?: string;
  /** The path, under `assets/` or `generic/`, of the config that the machine fetches. */
  readonly configPath?: string;
}

export interface MatchboxData {
  readonly machines: readonly MatchboxMachine[];
  readonly notes: readonly ImportNote[];
  /** Secrets in groups and profiles, which must never be shown. */
  readonly secrets: readonly string[];
}

/** `files` has the files under `groups/` and `profiles/`, with paths relative to the data folder. */
export function readMatchbox(files: readonly ConfigFile[]): MatchboxData {
  const notes: ImportNote[] = [];
  const read = files.flatMap(({ file, text }) => {
    const value = parseLenientJson(file, text, notes);
    return value === undefined ? [] : [{ file, value, id: file.replace(/^.*\//, '').replace(/\.json$/, '') }];
  });
  const profiles = new Map(read.filter(({ file }) => file.startsWith('profiles/')).map((found) => [found.id, found]));
  const used = new Set<string>();
  const machines = read
    .filter(({ file }) => file.startsWith('groups/'))
    .flatMap(({ file, id, value }) => {
      const name = asText(value['profile']) ?? '';
      used.add(name);
      const node = exportedNodeName(asText(value['name'])) ?? id;
      return machineOf({ file, id: node, group: value, profile: profiles.get(name)?.value, profileName: name }, notes);
    });

  for (const [id, { file }] of profiles)
    if (!used.has(id))
      notes.push({ kind: 'lost', place: file, what: 'the profile', reason: 'no group uses this profile' });

  for (const { file, id, value } of read) {
    const written = asText(value['id']);
    if (written === undefined || written === id) continue;
    const reason = 'matchbox looks a file up by its name, not by the id in it';
    notes.push({ kind: 'changed', place: `${file}: id`, what: JSON.stringify(written), reason });
  }

  if (machines.length === 0)
    throw new IchorError('not-found', 'no group in this matchbox directory selects a machine by MAC, UUID or serial', {
      hint: 'Specify matchbox’s -data-path directory, which contains groups/ and profiles/.',
    });

  return {
    machines: mergeGroupsByMachine(machines),
    notes,
    secrets: secretsOfDocuments(read.map(({ value }) => value)),
  };
}

/**
 * Identity and boot facts for a machine that has a config. The machine is already installed, so only a few of the profile's kernel arguments
 * apply.
 */
export function factsOf({ macs, uuid, serial, kernelArgs, server, arch }: MatchboxMachine): MachineFacts {
  return {
    macs,
    uuid,
    serial,
    arch,
    kernelArgs: kernelArgs.filter(isCopiedByInstaller),
    values: { boot: { primary: 'pxe', ...(server !== undefined && { server }) } },
  };
}

/** True for arguments that the installer copies from the running system (Talos `internal/pkg/install/install.go`). */
function isCopiedByInstaller(argument: string): boolean {
  return /^(siderolink\.api|talos\.(events\.sink|logging\.kernel|auditd\.disabled|dashboard\.disabled)|net\.ifnames)=/.test(
    argument,
  );
}

/** One note for each distinct set of arguments that applied only to the network boot. */
export function bootArgumentNotes(machines: readonly MatchboxMachine[]): readonly ImportNote[] {
  const lists = machines.map(({ kernelArgs }) =>
    kernelArgs.filter((argument) => !isCopiedByInstaller(argument)).join(' '),
  );
  return [...new Set(lists)]
    .filter((what) => what !== '')
    .map((what) => ({
      kind: 'lost',
      place: 'boot.args',
      what,
      reason:
        'these arguments applied only to the network boot. Add them to `image.kernelArgs` to give them to the installed system, which requires an upgrade',
    }));
}

/** A file name for this machine alone. It names the node if the config has no hostname. */
export function configFileOf({ id }: MatchboxMachine): string {
  return `${id.replaceAll('.', '-')}.yaml`;
}

/** Drafts a cluster file from the machines alone, with typical defaults, when there are no configs. */
export function draftMachines({ machines, notes }: Pick<MatchboxData, 'machines' | 'notes'>): {
  readonly text: string;
  readonly notes: readonly ImportNote[];
} {
  const talos = machines.find((machine) => machine.talos !== undefined)?.talos ?? tagOf(NEWEST.patch);
  const names = new Map<string, MatchboxMachine>();

  for (const machine of machines)
    names.set(
      freeNodeName(nodeNameOf(machine.id.replaceAll('.', '-'), 'node'), (name) => names.has(name)),
      machine,
    );

  const nodes = [...names].map(([name, machine]): DraftNode => ({
    name,
    role: /^(cp|control|master)/i.test(machine.id) ? 'controlplane' : 'worker',
    values: {
      address: 'dhcp',
      ...(machine.talos !== undefined && machine.talos !== talos && { talos: machine.talos }),
      ...bootValues(machine),
    },
    sharedPatches: [],
    patches: [],
  }));
  const values = {
    ichor: 1,
    name: 'cluster',
    endpoint: 'https://CHANGE-ME:6443',
    talos,
    kubernetes: tagOf(kubernetesRange(talos).default ?? `${kubernetesRange(talos).newest}.0`),
    secrets: 'secrets.sops.yaml',
  };
  const guessed: ImportNote = {
    kind: 'check',
    place: 'endpoint, versions, roles, install disks',
    what: 'settings missing from the matchbox groups and profiles',
    reason: 'roles are guessed by name, and the rest are typical defaults; review each before `ichor apply`',
  };
  const header = ['Imported from the groups and profiles of a matchbox server.'];

  return {
    text: specText(factorOutSharedValues({ header, values, nodes, patches: [], comments: {} })),
    notes: [...notes, guessed],
  };
}

function bootValues({ macs, uuid, serial, kernelArgs, server, arch }: MatchboxMachine): PlainMap {
  const [mac] = macs;
  const image = { ...(kernelArgs.length > 0 && { kernelArgs }), ...(arch === 'arm64' && { arch }) };

  return {
    ...(mac !== undefined && { mac: macs.length === 1 ? mac : macs }),
    ...(uuid !== undefined && { uuid }),
    ...(serial !== undefined && { serial }),
    ...(Object.keys(image).length > 0 && { image }),
    boot: { primary: 'pxe', ...(server !== undefined && { server }) },
  };
}

interface Group {
  readonly file: string;
  readonly id: string;
  readonly group: PlainMap;
  readonly profile: PlainMap | undefined;
  readonly profileName: string;
}

function machineOf({ file, id, group, profile, profileName }: Group, notes: ImportNote[]): readonly MatchboxMachine[] {
  const note = (kind: ImportNote['kind'], place: string, what: string, reason: string): void => {
    notes.push({ kind, place, what, reason });
  };
  const selector = mapAt(group, 'selector');
  const metadata = mapAt(group, 'metadata');

  for (const key of Object.keys(metadata))
    note(
      'lost',
      `${file}: metadata.${key}`,
      JSON.stringify(metadata[key]),
      'only templates use metadata, and the cluster file replaces them',
    );

  for (const key of Object.keys(selector))
    if (!['mac', 'uuid', 'serial'].includes(key))
      note(
        'lost',
        `${file}: selector.${key}`,
        JSON.stringify(selector[key]),
        'Ichor selects machines only by MAC, UUID or serial',
      );

  const mac = macOf(asText(selector['mac']));
  if (selector['mac'] !== undefined && mac === undefined)
    note(
      'lost',
      `${file}: selector.mac`,
      JSON.stringify(selector['mac']),
      'the value is not a MAC address: matchbox uses the default group for this machine',
    );

  const uuid = asText(selector['uuid'])?.toLowerCase();
  const serial = asText(selector['serial']);
  if (mac === undefined && uuid === undefined && serial === undefined) {
    const reason =
      'it does not select one specific machine, and Ichor installs only machines that have their own group';
    note('lost', file, Object.keys(selector).length === 0 ? 'the default group' : 'the group', reason);
    return [];
  }

  if (profile === undefined) {
    note('lost', `${file}: profile`, JSON.stringify(profileName), 'there is no such profile: matchbox answers 404');
    return [
      {
        id,
        macs: mac === undefined ? [] : [mac],
        uuid,
        serial,
        kernelArgs: [],
        arch: 'amd64',
      },
    ];
  }

  return [
    {
      id,
      macs: mac === undefined ? [] : [mac],
      uuid,
      serial,
      ...bootOf(`profiles/${profileName}.json`, profile, note),
    },
  ];
}

type AddNote = (kind: ImportNote['kind'], place: string, what: string, reason: string) => void;

function bootOf(
  place: string,
  profile: PlainMap,
  note: AddNote,
): Pick<MatchboxMachine, 'talos' | 'kernelArgs' | 'arch' | 'server' | 'configPath'> {
  for (const key of ['ignition_id', 'cloud_id'])
    if (asText(profile[key]) !== undefined)
      note('lost', `${place}: ${key}`, String(profile[key]), 'Talos reads neither Ignition nor cloud-config');

  const boot = mapAt(profile, 'boot');
  const kernel = asText(boot['kernel']) ?? '';
  const path = URL.canParse(kernel) ? new URL(kernel).pathname : kernel;
  const version = /v?(\d+\.\d+\.\d+(?:-[a-z]+\.\d+)?)/.exec(path)?.[1];
  const talos = version !== undefined && tryParseVersion(version) !== undefined ? tagOf(version) : undefined;
  if (talos === undefined) note('check', `${place}: boot.kernel`, kernel, 'the kernel path contains no Talos version');

  if (!/[0-9a-f]{64}/.test(kernel))
    note(
      'check',
      `${place}: boot.kernel`,
      kernel,
      'Talos release assets contain no extensions; list hardware and extensions in the cluster file',
    );

  const arch = /arm64|aarch64/.test(kernel) ? 'arm64' : 'amd64';
  const args = textList(boot['args']).flatMap((text) => text.trim().split(/\s+/));
  const config = args.find((argument) => keyOf(argument) === 'talos.config');
  const url = config === undefined ? undefined : configUrl(config.slice('talos.config='.length));

  if (config !== undefined)
    note(
      'changed',
      `${place}: boot.args`,
      config.split('?')[0] ?? config,
      'the machine no longer fetches its config: it waits in maintenance mode, and `ichor apply` sends the config over the encrypted Talos API',
    );

  const kernelArgs = nonDefaultArgs(args, talos, arch);
  for (const argument of kernelArgs.filter(holdsSecret))
    note(
      'lost',
      `${place}: boot.args`,
      keyOf(argument),
      'the argument contains a secret, and matchbox serves it to every machine that asks',
    );

  return {
    talos,
    kernelArgs: kernelArgs.filter((argument) => !holdsSecret(argument)),
    arch,
    ...url,
  };
}

/**
 * The arguments that are not defaults of this Talos version. `console` arguments are kept or dropped together, because setting one replaces
 * the defaults.
 */
function nonDefaultArgs(
  args: readonly string[],
  talos: string | undefined,
  arch: 'amd64' | 'arm64',
): readonly string[] {
  const usual = new Set(
    commandLine({ talos: talos ?? tagOf(NEWEST.patch), platform: 'metal', arch, medium: 'pxe' }).map(normalizeArgument),
  );
  const own = args.filter(
    (argument) => argument !== '' && !['initrd', 'talos.config', 'talos.platform'].includes(keyOf(argument)),
  );
  const consoles = own.filter((argument) => keyOf(argument) === 'console');
  const isUsualConsole = consoles.every((argument) => usual.has(argument));

  return own.filter((argument) =>
    keyOf(argument) === 'console' ? !isUsualConsole : !usual.has(normalizeArgument(argument)),
  );
}

/** Treats `slab_nomerge=` as `slab_nomerge`. */
function normalizeArgument(argument: string): string {
  return argument.replace(/=$/, '');
}

function configUrl(text: string): Pick<MatchboxMachine, 'server' | 'configPath'> {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined) return {};
  const path = /^\/assets\/(.+)$/.exec(url.pathname)?.[1];
  return { server: url.origin, configPath: path === undefined ? undefined : `assets/${decodeURIComponent(path)}` };
}

/** Merges the groups of one machine. `ichor export netboot` writes one group per network card, each naming its node. */
function mergeGroupsByMachine(machines: readonly MatchboxMachine[]): readonly MatchboxMachine[] {
  const found = new Map<string, MatchboxMachine>();
  for (const machine of machines) {
    const other = found.get(machine.id);
    found.set(machine.id, other === undefined ? machine : { ...other, macs: [...other.macs, ...machine.macs] });
  }
  return [...found.values()];
}

function exportedNodeName(name: string | undefined): string | undefined {
  return /^([a-z0-9-]+); made by `ichor export netboot`$/.exec(name ?? '')?.[1];
}

function macOf(text: string | undefined): string | undefined {
  const plainText = (text ?? '').toLowerCase().replaceAll(/[-:.]/g, '');
  return /^[0-9a-f]{12}$/.test(plainText) ? (plainText.match(/../g) ?? []).join(':') : undefined;
}

function parseLenientJson(file: string, text: string, notes: ImportNote[]): PlainMap | undefined {
  const attempt = (source: string): PlainMap | undefined => {
    const value = parseJsonFile(source, file, '');
    return isRecord(value) ? value : undefined;
  };
  try {
    return attempt(text);
  } catch {
    try {
      const value = attempt(text.replaceAll(/^(\s*)#.*$/gm, '$1').replaceAll(/(["\]},])\s+#[^"\n]*$/gm, '$1'));
      notes.push({
        kind: 'changed',
        place: file,
        what: 'comments',
        reason: 'JSON does not allow comments: matchbox skips this file, and its machine gets the default group',
      });

      return value;
    } catch (reason) {
      if (!(reason instanceof IchorError)) throw reason;

      notes.push({
        kind: 'lost',
        place: file,
        what: 'the file',
        reason: `it is ${reason.message.slice(file.length + 4)} (line ${reason.where?.line}); its machine is left out`,
      });

      return undefined;
    }
  }
}
