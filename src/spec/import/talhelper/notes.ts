/** Reports talhelper settings that the import drops or changes. */
import { parseIp } from '../../ip.ts';
import { isRecord } from '../../patch-facts.ts';
import type { ImportNote } from '../note.ts';
import { asText } from '../plain-yaml.ts';
import { isAtLeastMinor } from '../../../catalog/version.ts';
import { importedBoot, factoryOf, machineSpecOf } from './installer.ts';
import type { Project } from './project.ts';
import type { NamedNode } from './import.ts';

export function nodeNotes(project: Project, nodes: readonly NamedNode[]): readonly ImportNote[] {
  return [...projectNotes(project), ...nodes.flatMap((node) => notesOf(project, node))];
}

function projectNotes(project: Project): readonly ImportNote[] {
  const notes: ImportNote[] = [];
  const add = (key: string, kind: ImportNote['kind'], what: string, reason: string): void => {
    notes.push({ kind, place: `${project.file}: ${key}`, what, reason });
  };

  if (!isAtLeastMinor(project.talos, '1.11'))
    add(
      'talosVersion',
      'check',
      project.talos,
      'Ichor manages 1.11 and later: this version is imported, but `check` and `render` reject it until you raise it',
    );

  if (asText(project.values['talosVersion']) === undefined)
    add('talosVersion', 'check', project.talos, 'no version is set, so the default of talhelper 3.1.16 is used');

  if (project.secrets === undefined)
    add(
      'talsecret.sops.yaml',
      'check',
      'no secrets',
      'the project has no secrets file; if the cluster is running, add its existing secrets file first',
    );

  const factory = factoryOf(project);
  for (const key of ['schematicEndpoint', 'ISOURLTmpl']) {
    if (factory[key] !== undefined)
      add(
        `imageFactory.${key}`,
        'lost',
        JSON.stringify(factory[key]),
        'Ichor uses the standard Image Factory API, so only the address is kept',
      );
  }

  return notes;
}

const UNMANAGED_HOSTNAME_REASON =
  'a patch lets DHCP or Talos keep choosing the host name; Ichor finds the Node of such a machine by its address';
const MEDIA_KEYS = ['imageSuffix', 'useUKI'];

function notesOf(project: Project, { name, source, address }: NamedNode): readonly ImportNote[] {
  const { values } = source;
  const notes: ImportNote[] = [];
  const add = (key: string, kind: ImportNote['kind'], what: string, reason: string): void => {
    notes.push({ kind, place: `${project.file}: nodes[${source.index}].${key}`, what, reason });
  };
  if (source.hostname !== source.hostname.toLowerCase())
    add('hostname', 'changed', source.hostname, 'Kubernetes node names must be lower case');

  if (source.addresses.length > 1)
    add(
      'ipAddress',
      'changed',
      `${name} at ${address}`,
      'one config for several machines became one node per machine, each with its own name',
    );

  if (values['ignoreHostname'] === true) add('ignoreHostname', 'check', name, UNMANAGED_HOSTNAME_REASON);
  if (parseIp(address) === undefined)
    add(
      'ipAddress',
      'changed',
      address,
      'it is a DNS name, so it is imported as `dnsName`. A reinstall also needs the node’s address, `mac` or `uuid`',
    );

  if (isRecord(values['imageSchematic'])) {
    const isKept = importedBoot(source)?.['media'] !== undefined;
    const reason = isKept
      ? '`boot.media` keeps the schematic id for USB sticks and ISOs; the factory must already know that schematic'
      : 'a network or disk boot uses the node’s own image';
    add('imageSchematic', isKept ? 'changed' : 'lost', 'a schematic for boot media', reason);
  }

  const { written } = machineSpecOf(source);
  for (const key of MEDIA_KEYS) {
    if (written[key] !== undefined)
      add(
        `machineSpec.${key}`,
        'lost',
        JSON.stringify(written[key]),
        'this option selects talhelper’s boot media; with Ichor you choose them when you create them',
      );
  }

  if (values['filenameTmpl'] !== undefined)
    add(
      'filenameTmpl',
      'lost',
      JSON.stringify(values['filenameTmpl']),
      '`ichor export` names each file after its node',
    );

  if (values['noSchematicValidate'] !== undefined)
    add(
      'noSchematicValidate',
      'lost',
      String(values['noSchematicValidate']),
      '`ichor check` validates extensions against its catalogue, and only warns about those of a custom factory',
    );

  return notes;
}
