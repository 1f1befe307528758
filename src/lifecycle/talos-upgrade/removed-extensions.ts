/** Reports what an upgrade that removes extensions takes from a node, and what the file still has for them. */
import { plural } from '../../base/plural.ts';
import { shortName } from '../../catalog/extensions/extensions.ts';
import type { CatalogFinding } from '../../catalog/finding.ts';
import type { ImageDrift, WantedImage } from '../../images/drift.ts';
import { leftoversIn } from '../../observe/machine-config/extension-leftovers.ts';
import { byRule } from '../../reference/rules/rules.ts';

/** The containerd runtimes that extensions define, with the start of those extensions' names. */
const EXTENSION_OF_RUNTIME: Readonly<Record<string, string>> = {
  nvidia: 'nvidia-container-toolkit',
  kata: 'kata-containers',
  runsc: 'gvisor',
  crun: 'crun',
};

interface Removal {
  readonly node: string;
  readonly drift: ImageDrift;
  readonly wanted: WantedImage;
  /** The node's rendered config. */
  readonly config: string;
}

/** The node may lose its iSCSI volumes or GPU at the next boot. The `subject` is the config that the file still has for these extensions. */
export function lostExtensions({
  node,
  drift,
  wanted,
  config,
}: Removal): readonly (CatalogFinding & { readonly subject?: string })[] {
  const { removed } = drift.extensions;
  if (removed.length === 0) return [];

  const gone = removed.map(shortName);
  const kept = (wanted.extensions ?? []).map(shortName);
  const orphans = leftoversIn(config, '')
    .filter(({ extensions }) => extensions.some((name) => gone.includes(name)))
    .filter(({ extensions }) => !extensions.some((name) => kept.includes(name)))
    .map(({ name }) => name);
  const them = plural(removed.length, 'it', 'them');
  const orphansText = orphans.length === 0 ? '' : `. The file still has config for ${them}: ${orphans.join(', ')}`;

  return [
    {
      ...byRule('extensions-removed'),
      message: `${node} runs ${removed.join(', ')}, but the image in the file does not include ${them}, so the upgrade removes ${them}${orphansText}`,
      ...(orphans.length === 0
        ? { hint: `To keep ${them}, write image: { extensions+: [${removed.join(', ')}] }` }
        : {
            subject: orphans.join(', '),
            hint: `Remove that config too, or list ${them} under \`image.extensions\` again.`,
          }),
    },
  ];
}

/** Without its default runtime containerd starts no pod, so the node would not become Ready. */
export function lostDefaultRuntime({ drift, wanted, config }: Removal): readonly CatalogFinding[] {
  const [, runtime = ''] = /(?:^|\\n|")\s*default_runtime_name\s*=\s*\\?["']([\w-]+)/m.exec(config) ?? [];
  const prefix = EXTENSION_OF_RUNTIME[runtime];
  const provides = (name: string): boolean => prefix !== undefined && shortName(name).startsWith(prefix);
  const lost = drift.extensions.removed.find(provides);
  if (lost === undefined || wanted.extensions?.some(provides) === true) return [];

  return [
    {
      ...byRule('default-runtime-removed'),
      message: `without ${lost} it would run no pod, since the file keeps ${runtime} as containerd's default runtime`,
      hint: 'Remove `default_runtime_name` from its patches in the same edit, or keep the extension.',
    },
  ];
}
