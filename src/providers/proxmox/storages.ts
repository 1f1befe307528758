/** Checks up front that a new VM's storages accept the content types it needs, and says how to enable them. */
import { IchorError } from '../../base/errors.ts';
import type { VirtualMachine } from '../../spec/virtual-machine.ts';
import type { ProxmoxSession, Storage } from './port.ts';
import { DEFAULTS } from './vm-options.ts';

const DISKS = { content: 'images', what: 'disks of virtual machines' } as const;

export async function checkStorages(
  session: ProxmoxSession,
  { host, vm }: { readonly host: string; readonly vm: VirtualMachine },
  signal: AbortSignal,
): Promise<void> {
  if (vm.source === 'qcow2') await checkImport(session, signal);
  const storages = await session.storages(host, { signal });
  const source =
    vm.source === 'qcow2' ? { content: 'import', what: 'disk images' } : { content: 'iso', what: 'ISO images' };
  const needs = [
    { key: 'storage', name: vm.storage ?? DEFAULTS.storage, ...DISKS },
    ...(vm.disks ?? []).flatMap(({ storage: name }) => (name === undefined ? [] : { key: 'disks', name, ...DISKS })),
    { key: 'isoStorage', name: vm.isoStorage ?? DEFAULTS.isoStorage, ...source },
  ];

  for (const { key, name, content, what } of needs) {
    const problem = findStorageProblem(
      storages.find((storage) => storage.name === name),
      content,
    );
    if (problem === undefined) continue;

    const fit = storages.filter((storage) => findStorageProblem(storage, content) === undefined);
    const others =
      fit.length === 0
        ? 'No other storage is suitable'
        : `Suitable storages: ${fit.map((storage) => storage.name).join(', ')}`;
    throw new IchorError(
      'failed',
      `Proxmox: the storage ${name} (\`proxmox.${key}\`) on ${host} ${problem.why} ${what}`,
      {
        hint: `${others}.${problem.fixedContent === undefined ? '' : ` To allow this content on ${name}, run on that host: pvesm set ${name} --content ${problem.fixedContent}`}`,
      },
    );
  }
}

async function checkImport(session: ProxmoxSession, signal: AbortSignal): Promise<void> {
  const { major, minor } = await session.version({ signal });
  if (major > 8 || (major === 8 && minor >= 4)) return;
  throw new IchorError('unsupported', `Proxmox VE ${major}.${minor} does not let a token import a disk image`, {
    hint: 'Remove `proxmox.source` to boot the ISO, or upgrade Proxmox VE to 8.4 or later.',
  });
}

function findStorageProblem(
  storage: Storage | undefined,
  content: string,
): { readonly why: string; readonly fixedContent?: string } | undefined {
  if (storage === undefined) return { why: 'is missing or hidden from the token, but is needed for' };
  if (!storage.content.includes(content))
    return {
      why: 'does not accept',
      fixedContent: [...storage.content.filter((known) => known !== ''), content].join(','),
    };

  return storage.isActive ? undefined : { why: 'is not active, but is needed for' };
}
