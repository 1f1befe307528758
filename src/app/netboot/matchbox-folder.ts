/** Serves an existing matchbox data folder: its groups, profiles and assets, except assets that contain keys. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { IchorError, messageOf } from '../../base/errors.ts';
import { readMatchboxTree, type MatchboxTree } from '../../netboot/existing/matchbox-tree.ts';
import { PublicFolder, type WithheldFile } from '../../netboot/existing/public-folder.ts';
import type { ServedFile } from '../../netboot/http/served-file.ts';
import { sleep, type Clock } from '../../base/system.ts';
import { visibleText } from '../../base/visible-text.ts';
import type { ServerHost } from './host.ts';

export interface MatchboxFolder {
  tree(): MatchboxTree;
  /** Looks up a path such as `assets/talos/vmlinuz`. The path must not contain `..`. */
  asset(path: string): ServedFile | undefined;
}

const POLL_INTERVAL_MS = 5_000;

export function openMatchboxFolder(host: ServerHost, folder: string, clock: Clock): MatchboxFolder {
  let tree = readTree(folder);
  const warned = new Set<string>();
  const warn = (problem: string): void => {
    if (!warned.has(problem)) host.warn(`matchbox: ${visibleText(problem)}`);
    warned.add(problem);
  };
  const warnOf = ({ path, why }: WithheldFile): void => warn(`assets/${path} ${why}: it is not served`);
  const assets = new PublicFolder(join(folder, 'assets'));
  const reportProblems = (): void => {
    for (const problem of tree.problems) warn(problem);
  };
  reportProblems();
  for (const file of assets.withheld()) warnOf(file);
  void (async () => {
    while (!host.signal.aborted) {
      await sleep(clock, POLL_INTERVAL_MS, host.signal).catch(() => undefined);
      try {
        tree = readTree(folder);
        reportProblems();
      } catch {
        // The folder is probably being rewritten, so keep the previous contents.
      }
    }
  })();

  return {
    tree: () => tree,
    asset(path) {
      if (!path.startsWith('assets/')) return undefined;
      const found = assets.find(path.slice('assets/'.length));
      if ('why' in found) warnOf(found);
      return found.kind === 'file' ? found.file : undefined;
    },
  };
}

function readTree(folder: string): MatchboxTree {
  const files = new Map<string, string>();
  for (const subfolder of ['groups', 'profiles'])
    for (const name of namesIn(folder, subfolder))
      files.set(`${subfolder}/${name}`, readFileSync(join(folder, subfolder, name), 'utf8'));
  return readMatchboxTree(files);
}

function namesIn(folder: string, subfolder: string): readonly string[] {
  try {
    return readdirSync(join(folder, subfolder)).filter((name) => name.endsWith('.json'));
  } catch (reason) {
    throw new IchorError('not-found', `${folder} is not a matchbox data directory: ${messageOf(reason)}`, {
      hint: 'Pass the directory that matchbox uses as -data-path.',
    });
  }
}
