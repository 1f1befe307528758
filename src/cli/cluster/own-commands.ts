/** Refuses talosctl commands that stop a node or bootstrap a cluster. Ichor's equivalents check the other nodes first. */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { wantedIp, type Cluster } from '../../spec/model.ts';

const ICHOR_EQUIVALENTS: Readonly<Record<string, (node: string) => string>> = {
  reboot: (node) => `\`ichor reboot ${node}\``,
  shutdown: (node) => `\`ichor shutdown ${node}\``,
  rollback: (node) => `\`ichor rollback ${node}\``,
  reset: (node) => `\`ichor reset ${node}\``,
  upgrade: () => '`ichor apply`, with the new version in the cluster file,',
  bootstrap: () => '`ichor apply`',
};

/** Flags of talosctl that take a value and can come before its command. */
const FLAGS_WITH_VALUE = new Set([
  '-n',
  '--nodes',
  '-e',
  '--endpoints',
  '-c',
  '--cluster',
  '--context',
  '--talosconfig',
  '--siderov1-keys-dir',
]);

export function refuseUnsafeTalosctlCommand(node: string, args: readonly string[]): void {
  const command = findSubcommand(args);
  if (command === undefined || !Object.hasOwn(ICHOR_EQUIVALENTS, command)) return;

  // With `--nodes`, talosctl acts on other nodes than `node`, so the hint uses a placeholder.
  const nodeArgument = args.some((word) => /^(-n|--nodes(=|$))/.test(word)) ? 'NODE' : shellWord(node);
  throw new IchorError('refused', `talosctl ${command} does not check the other nodes first`, {
    hint: `${ICHOR_EQUIVALENTS[command]?.(nodeArgument)} does the same job with safety checks. For anything else, run talosctl directly with the config from \`ichor talosconfig\`.`,
  });
}

/** The cluster's nodes that `--nodes` selects by address or name. They override talosctl's default target. */
export function nodesNamedIn(
  args: readonly string[],
  { nodes }: Pick<Cluster, 'nodes'>,
): readonly { readonly node: string; readonly address: string }[] {
  const named = args
    .flatMap((word, index) =>
      /^(-n|--nodes)$/.test(args[index - 1] ?? '') ? word : (/^(?:--nodes=|-n=?)(.+)/.exec(word)?.[1] ?? []),
    )
    .flatMap((list) => list.split(','));
  return nodes.flatMap((node) => {
    const address = wantedIp(node);
    return address !== undefined && (named.includes(address) || named.includes(node.name))
      ? { node: node.name, address }
      : [];
  });
}

/** The first word that is neither a flag nor the value of one. */
function findSubcommand(args: readonly string[]): string | undefined {
  return args.find((word, index) => !word.startsWith('-') && !FLAGS_WITH_VALUE.has(args[index - 1] ?? ''));
}
