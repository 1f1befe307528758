/**
 * Imports Talos clusters from `terraform show -json`: the applied configs, secrets and schematics of the siderolabs/talos provider, and the
 * VMs of the Proxmox providers.
 */
import { IchorError } from '../../base/errors.ts';
import { isRecord, listAt, mapAt, valueAt } from '../patch-facts.ts';
import { parseJsonFile } from '../../base/json-file.ts';
import { machineAddressing } from './link-keys.ts';
import { configsIn, type MachineConfig } from './machine-configs.ts';
import { asText, recordList, textList } from './plain-yaml.ts';
import type { PlainMap } from './plain-yaml.ts';
import { shellWord } from '../../base/shell-word.ts';
import { tagOf, tryParseVersion } from '../../catalog/version.ts';
import type { ImportNote } from './note.ts';
import { imagesIn, installerFor, unusedImageNotes, type Resource, type StateImage } from './terraform-images.ts';
import { effectiveConfigOf } from './config-keys.ts';

export interface TerraformMachine {
  /** The address of the Terraform resource that configured the machine. */
  readonly resource: string;
  /** The address of the machine's Talos API. */
  readonly address: string;
  readonly config: string;
  /** The installer image to which `talos_machine` pins the node. */
  readonly image: string | undefined;
}

export interface TerraformState {
  readonly machines: readonly TerraformMachine[];
  readonly virtualMachines: readonly VirtualMachine[];
  /** The YAML of each `talos_image_factory_schematic` resource. */
  readonly schematics: readonly string[];
  /** Resources that would act on nodes or secrets at the next `terraform apply`. */
  readonly owned: readonly string[];
  readonly images: readonly StateImage[];
  /** The Kubernetes version from `talos_cluster`. Upgrades through that resource do not rewrite the configs in the state. */
  readonly kubernetes: string | undefined;
  readonly notes: readonly ImportNote[];
}

interface VirtualMachine {
  readonly name: string;
  readonly macs: readonly string[];
  /** IP addresses from the guest agent or cloud-init. */
  readonly addresses: readonly string[];
  readonly proxmox: PlainMap;
  /** The source volumes of the VM's disks and CD drive. */
  readonly media: readonly string[];
}

/** The resource types to remove from Terraform. VMs stay under Terraform's control. */
const ACTS_ON_TALOS =
  /^talos_(machine|cluster|machine_configuration_apply|machine_bootstrap|machine_secrets|cluster_kubeconfig)$/;

export function readTerraform(text: string, name: string): TerraformState {
  const resources = resourcesIn(mapAt(parseStateJson(text, name), 'values', 'root_module'));
  const applied = resources.filter(({ type }) => /^talos_machine(_configuration_apply)?$/.test(type));

  // During a migration, a `talos_machine` and a `talos_machine_configuration_apply` can refer to the same node.
  const machines = [...new Set(applied.flatMap((one) => nodeAddressOf(one) ?? []))].flatMap((address) => {
    const own = applied.filter((one) => nodeAddressOf(one) === address);
    const first = (key: string) => own.map(({ values }) => asText(values[key])).find(Boolean);
    const config = first('machine_configuration') ?? first('machine_configuration_input');
    return config === undefined ? [] : [{ resource: own[0]?.address ?? '', address, config, image: first('image') }];
  });
  if (machines.length === 0)
    throw new IchorError('not-found', `${name} has no machine config that Terraform has applied`, {
      hint: 'Expected a talos_machine or a talos_machine_configuration_apply of the siderolabs/talos provider. Create the file with `terraform show -json > state.json`, or read the running nodes: `ichor import cluster`.',
    });

  return {
    machines,
    images: imagesIn(resources),
    kubernetes: kubernetesOf(resources),
    notes: [
      ...applied
        .filter((resource) => !machines.some(({ address }) => address === nodeAddressOf(resource)))
        .map((resource): ImportNote => ({
          kind: 'lost',
          place: resource.address,
          what: `the node ${nodeAddressOf(resource) ?? ''}`.trim(),
          reason:
            'the Terraform state does not have the node’s config, which is write-only or not managed. `ichor import cluster` reads it from the node',
        })),
      ...applied.flatMap(rebootNotes),
    ],
    virtualMachines: resources.flatMap(virtualMachineOf),
    schematics: resources.flatMap(({ type, values }) =>
      type === 'talos_image_factory_schematic' ? (asText(values['schematic']) ?? []) : [],
    ),
    owned: resources
      .filter(({ mode, type }) => mode === 'managed' && ACTS_ON_TALOS.test(type))
      .map(({ address }) => address),
  };
}

/** `rebootMode` is not imported, because it also sets a sysctl and the first plan would not be empty. */
function rebootNotes({ address, values }: Resource): readonly ImportNote[] {
  if (asText(values['reboot_mode'])?.toLowerCase() !== 'powercycle') return [];
  return [
    {
      kind: 'lost',
      place: address,
      what: '`reboot_mode`',
      reason: 'write `rebootMode: powercycle` before the next upgrade',
    },
  ];
}

function nodeAddressOf({ values }: Resource): string | undefined {
  return asText(values['node']) ?? asText(values['endpoint']);
}

function kubernetesOf(resources: readonly Resource[]): string | undefined {
  const version = asText(resources.find(({ type }) => type === 'talos_cluster')?.values['kubernetes_version']);
  return version !== undefined && tryParseVersion(version) !== undefined ? tagOf(version) : undefined;
}

/** Returns each machine's config with its address, image and VM, and notes on the parts of the state that were not imported. */
export function terraformConfigs(state: TerraformState): {
  readonly configs: readonly MachineConfig[];
  readonly notes: readonly ImportNote[];
} {
  const configs = state.machines.flatMap((machine) =>
    configsIn({ file: machine.resource, text: machine.config }).map((read) =>
      withFacts({ ...read, address: machine.address }, machine, state),
    ),
  );
  const used = configs.flatMap((config) => config.facts?.installer ?? effectiveConfigOf(config).installer ?? []);

  return { configs, notes: [...state.notes, ...unusedImageNotes(state.images, used)] };
}

function withFacts(config: MachineConfig, machine: TerraformMachine, state: TerraformState): MachineConfig {
  const { virtualMachines, kubernetes, images } = state;
  const { ip = machine.address } = machineAddressing(config);
  const virtual =
    virtualMachines.find(({ name }) => name.toLowerCase() === config.hostname) ??
    virtualMachines.find(({ addresses }) => addresses.some((one) => one.split('/')[0] === ip));
  const prefix = Number(virtual?.addresses.find((one) => one.startsWith(`${ip}/`))?.split('/')[1]);

  // If the machine is not a VM in this state, it did not boot from the VMs' disk image.
  const candidates = virtual === undefined && virtualMachines.length > 0 ? [] : images;
  const facts = {
    ...installerFor(effectiveConfigOf(config).installer, candidates, virtual?.media ?? []),
    ...(machine.image !== undefined && { installer: machine.image }),
    ...(kubernetes !== undefined && { kubernetes }),
    ...(virtual && { name: virtual.name, macs: virtual.macs }),
    ...(prefix > 0 && { prefix }),
    values: { proxmox: virtual?.proxmox },
  };

  return { ...config, facts };
}

/** The manual steps that stop the next Terraform run from changing the nodes. */
export function terraformHandoverSteps({ owned }: TerraformState): readonly string[] {
  return [
    'Terraform still manages these nodes: its next `terraform apply` could send them old configs, or reset them. Before that, run',
    ...owned.map((address) => `  terraform state rm ${shellWord(address)}`),
    'and delete these resources from the .tf files.',
  ];
}

function parseStateJson(text: string, name: string): PlainMap {
  const value = parseJsonFile(text, name, 'Create the file with `terraform show -json > state.json`.');
  if (isRecord(value) && isRecord(value['values'])) return value;
  throw new IchorError('invalid-input', `${name} is not what \`terraform show -json\` prints: it has no \`values\``, {
    hint: 'A terraform.tfstate has a different format: run `terraform show -json > state.json` in its directory.',
  });
}

function resourcesIn(module: PlainMap): readonly Resource[] {
  const own = recordList(module['resources']).map((resource) => ({
    address: asText(resource['address']) ?? '',
    mode: asText(resource['mode']) ?? 'managed',
    type: asText(resource['type']) ?? '',
    values: mapAt(resource, 'values'),
  }));
  return [...own, ...recordList(module['child_modules']).flatMap(resourcesIn)];
}

/** Supports both bpg/proxmox and telmate/proxmox, whose attribute names differ. */
function virtualMachineOf({ type, values }: Resource): readonly VirtualMachine[] {
  const name = asText(values['name']);
  const isBpg = type === 'proxmox_virtual_environment_vm';
  if (name === undefined || !(isBpg || type === 'proxmox_vm_qemu')) return [];

  const [card] = recordList(values[isBpg ? 'network_device' : 'network']);
  const mac = asText(card?.[isBpg ? 'mac_address' : 'macaddr']);
  const [memory] = listAt(values, 'memory');
  const vmSettings = {
    node: values[isBpg ? 'node_name' : 'target_node'],
    vmid: values[isBpg ? 'vm_id' : 'vmid'],
    cores: isBpg ? valueAt(listAt(values, 'cpu')[0], 'cores') : values['cores'],
    memory: mebibytes(isBpg ? valueAt(memory, 'dedicated') : values['memory']),
    bridge: card?.['bridge'],
  };
  const proxmox = Object.fromEntries(
    Object.entries(vmSettings).filter(([, value]) => value !== undefined && value !== null),
  );
  const addresses = [
    ...recordList(values['initialization'])
      .flatMap(({ ip_config }) => recordList(ip_config))
      .flatMap(({ ipv4 }) => recordList(ipv4))
      .flatMap(({ address }) => asText(address) ?? []),
    ...listAt(values, 'ipv4_addresses').flatMap(textList),
    ...textList([values['default_ipv4_address']]),
  ];
  const drives = [...recordList(values['disk']), ...recordList(values['cdrom'])];
  const media = textList(drives.flatMap((drive) => [drive['file_id'], drive['import_from']])).filter((id) =>
    /[:/]/.test(id),
  );

  return [{ name, media, macs: mac === undefined || mac === '' ? [] : [mac.toLowerCase()], addresses, proxmox }];
}

function mebibytes(value: unknown): string | undefined {
  return typeof value === 'number' && value > 0 ? `${value}MiB` : undefined;
}
