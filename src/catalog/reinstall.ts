/** The one recipe for installing a running node anew. A machine that Ichor cannot reset is the subject of `reference/start-over.ts`. */
import { shellWord } from '../base/shell-word.ts';

export interface Reinstall {
  /** The installer has to run again, as for another disk. Without it only the system volumes are made anew, which needs no boot medium. */
  readonly wholeDisk: boolean;
  /** The node is the only control plane, so its cluster survives only through a backup. */
  readonly isAlone?: boolean;
}

/** On the only control plane, this command refuses and prints the way through a backup. */
export function reinstallCommand(node: string, { wholeDisk }: Pick<Reinstall, 'wholeDisk'>): string {
  return `ichor rebuild --node ${shellWord(node)}${wholeDisk ? ' --wipe-disk' : ''}`;
}

/** The commands in prose, to follow the word "run". */
export function reinstallText(node: string, { wholeDisk, isAlone }: Reinstall): string {
  if (isAlone !== true) return `\`${reinstallCommand(node, { wholeDisk })}\``;

  const reset = `ichor reset ${shellWord(node)}${wholeDisk ? ' system-disk' : ''} --no-graceful`;

  return `\`ichor backup\`, \`${reset}\` and \`ichor restore FILE\``;
}
