/**
 * The one table of what Ichor knows about each setting of a machine config (docs/design/39-one-table-of-settings.md). The sources of the effects are
 * siderolabs/talos `CanApplyImmediate` (v1alpha1_runtime.go), and the controller that reads each field (internal/app/machined/pkg/controllers).
 * Talos accepts any document with a kind without a reboot: either a controller applies it, or the next boot does.
 */
import { createMemo } from '../../base/once.ts';
import { effectForVersion, NETWORK, REBOOT, restart, type ChangeEffect } from './effect.ts';
import type { Memory, ReadBackSource, Row, SettingTest, Visibility } from './row.ts';
import { CONTROL_PLANE_ROWS, ETCD_ADVERTISED_SUBNETS } from './rows/control-plane.ts';
import { EXTENSION_SERVICES, HOST_ROWS, NFS_MOUNT_FILE, SYSCTLS } from './rows/host.ts';
import { KEY_ROWS } from './rows/keys.ts';
import { KUBELET_ADDRESS, KUBELET_ROWS } from './rows/kubelet.ts';
import { MANIFEST_ROWS } from './rows/manifests.ts';
import { NETWORK_ROWS } from './rows/network.ts';
import { REGISTRY_CREDENTIALS, REGISTRY_ROWS } from './rows/registries.ts';
import { STORAGE_ROWS } from './rows/storage.ts';
import {
  isLegacyField,
  liesWithin,
  nameOfSpelling,
  parseSetting,
  withoutIndexes,
  type Setting,
  type SettingName,
} from './setting.ts';
import { TEST_ROWS } from './rows/tests.ts';

export const ROWS: readonly Row[] = [
  ...HOST_ROWS,
  ...REGISTRY_ROWS,
  ...NETWORK_ROWS,
  ...STORAGE_ROWS,
  ...KUBELET_ROWS,
  ...CONTROL_PLANE_ROWS,
  ...MANIFEST_ROWS,
  ...KEY_ROWS,
  ...TEST_ROWS,
];

export interface ConfigFieldChange extends SettingName {
  readonly change: 'added' | 'removed' | 'changed';
  /** The new value, as text. */
  readonly to?: string;
}

/** How the change takes effect on a machine that runs this version of Talos. */
export function effectOf(change: ConfigFieldChange, talos: string): ChangeEffect {
  if (EXTENSION_SERVICES.has(change)) return restart(`ext-${parseSetting(change).name ?? ''}`);
  if (narrowsEtcd(change)) return NETWORK;

  // Talos deletes the file, and the image's own returns only at a boot. Until then, the kubelet cannot start (system/services/kubelet.go).
  if (change.change === 'removed' && NFS_MOUNT_FILE.is(change)) return REBOOT;

  const removal = change.change === 'removed' ? columnOf(change, 'removal') : undefined;
  const effect = removal ?? columnOf(change, 'effect');

  return effect === undefined ? { kind: 'unknown' } : effectForVersion(effect, talos);
}

/**
 * etcd advertises a new address at once (etcd/advertised_peer.go), but keeps listening on the subnets it started with, or everywhere if there
 * were none. So just two changes work without a reboot: setting the list for the first time, and adding an exclusion.
 */
function narrowsEtcd(change: ConfigFieldChange): boolean {
  if (change.change !== 'added') return false;

  const isExclusion = ETCD_ADVERTISED_SUBNETS.isEntry(change) && change.to?.startsWith('!') === true;
  return ETCD_ADVERTISED_SUBNETS.is(change) || isExclusion;
}

/** The fields by which a document is known. They are a part of each setting's name. */
const DOCUMENT_IDENTITY: readonly string[] = ['apiVersion', 'kind', 'name'];

/** A setting without a row counts as free text. */
export function visibilityOf(setting: SettingName): Visibility {
  if (!isLegacyField(setting) && DOCUMENT_IDENTITY.includes(setting.path)) return 'public';

  // A sysctl may be written with slashes.
  const path = SYSCTLS.has(setting) ? setting.path.replaceAll('/', '.') : setting.path;

  return columnOf({ ...setting, path }, 'visibility') ?? 'text';
}

/** True unless the setting is public, and so is everything within it. A secret of the kernel logs nobody in. */
export function mayBeCredential(setting: SettingName): boolean {
  if (SYSCTLS.has(setting)) return false;

  const secretRows = ROWS.filter(({ visibility }) => visibility === 'secret');

  return visibilityOf(setting) !== 'public' || secretRows.some((row) => row.setting.overlaps(setting));
}

/** A setting without a row gets every test. */
export function testOf(setting: SettingName): SettingTest {
  return columnOf(setting, 'test') ?? (rowOf(setting) === undefined ? 'registries' : 'pods');
}

export function memoryOf(setting: SettingName): Memory | undefined {
  return columnOf(setting, 'memory');
}

/** A setting that this read-back compares. Its visibility is that of the values which are read back. */
export function settingReadBackBy(readBack: ReadBackSource): SettingName {
  const [spelling = ''] = ROWS.find((row) => row.readBack === readBack)?.setting.spellings ?? [];

  return nameOfSpelling(spelling);
}

/**
 * The component that can confirm a live change: the kernel for its parameters, the Node for labels, annotations and taints. For other
 * settings, a step only knows that the node accepted them.
 */
export function confirmingComponent(setting: SettingName): 'kernel' | 'node' | undefined {
  const readBack = columnOf(setting, 'readBack');
  if (readBack === 'kernel') return 'kernel';

  return readBack === 'labels' || readBack === 'annotations' || readBack === 'taints' ? 'node' : undefined;
}

/**
 * True for a setting whose restart leaves etcd, all pods and the node's address alone: those of the kubelet, and registry credentials. Talos stops
 * `cri` without the services that depend on it (cri/service.go). Other settings of containerd do not count, since a wrong one keeps it down.
 */
export function restartsWithoutOutage(setting: SettingName, effect: ChangeEffect | undefined): boolean {
  const services = effect?.services?.join();
  if (services === 'kubelet') return !KUBELET_ADDRESS.has(setting);

  return services === 'cri' && REGISTRY_CREDENTIALS.has(setting);
}

/** The spelling in the row that decides a setting's effect. */
export function rowOf(setting: SettingName): string | undefined {
  return enclosingRows(setting).find(({ row }) => row.effect !== undefined)?.spelling;
}

/** The spellings in the rows that promise an effect without a reboot. */
export function rowsWithoutReboot(talos: string): readonly string[] {
  return ROWS.filter(
    ({ effect }) =>
      effect !== undefined && ['live', 'restart', 'network'].includes(effectForVersion(effect, talos).kind),
  ).flatMap(({ setting }) => setting.spellings);
}

function columnOf<Column extends keyof Row>(setting: SettingName, column: Column): Row[Column] | undefined {
  return enclosingRows(setting).find(({ row }) => row[column] !== undefined)?.row[column];
}

interface SpeltRow {
  readonly row: Row;
  readonly spelling: string;
  readonly parsed: Setting;
}

const MAX_CACHED_SETTINGS = 4_096;
const rowsBySetting = createMemo<readonly SpeltRow[]>(MAX_CACHED_SETTINGS);
let speltRows: readonly SpeltRow[] | undefined;

/** The rows of the setting and of all that encloses it, the innermost first. */
function enclosingRows(setting: SettingName): readonly SpeltRow[] {
  speltRows ??= ROWS.flatMap((row) =>
    row.setting.spellings.map((spelling) => ({ row, spelling, parsed: parseSetting(nameOfSpelling(spelling)) })),
  ).sort((left, right) => right.parsed.steps.length - left.parsed.steps.length);

  const rows = speltRows;
  const plain = withoutIndexes(setting);

  return rowsBySetting(`${plain.document}\n${plain.path}`, () => {
    const inner = parseSetting(plain);
    return rows.filter(({ parsed }) => liesWithin(inner, parsed));
  });
}
