import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, relative, resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import {
  renderInstructions,
  replaceInstructions,
  withFrontMatter,
  type InstructionsRequest,
} from '../../render/instructions.ts';
import type { Cluster } from '../../spec/model.ts';
import { readTextFile } from '../../base/text-file.ts';
import { replaceFile } from '../../base/written-file.ts';
import { requireCluster } from '../cluster-file.ts';
import { createImagePlanner } from '../../images/node-image.ts';
import type { IchorContext } from '../context.ts';
import { namedFileOf, print, say } from '../output.ts';
import type { ExportInstructionsFlags } from './export.ts';
import { findRepositoryRoot } from '../../app/project/repository.ts';

export async function runExportInstructions(this: IchorContext, flags: ExportInstructionsFlags): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const planOf = createImagePlanner(cluster);
  const request: InstructionsRequest = {
    cluster,
    ...instructionScope(cluster, this.cwd),
    extensionsOf: (node) => planOf(node).extensions.map((name) => name.replace(/^siderolabs\//, '')),
  };
  const text = renderInstructions(request);
  const whole = withFrontMatter(text, flags.for, request);
  const to = namedFileOf(flags.to);
  if (to === undefined) return print(this, whole);

  const path = resolve(this.cwd, to);
  await mkdir(dirname(path), { recursive: true });
  await replaceFile(path, existsSync(path) ? updatedFileText(path, flags, text) : whole);
  say(this, `Wrote ${to}. Run it again when versions, extensions or nodes change.`);
}

function updatedFileText(path: string, { to = '', append }: ExportInstructionsFlags, text: string): string {
  const before = readTextFile(path, to);
  const after = replaceInstructions(before, text);
  if (after !== undefined) return after;
  if (append) return `${before.trimEnd()}\n\n${text}`;

  throw new IchorError('refused', `${to} already exists, and this command did not write it`, {
    hint: 'Add --append to put the instructions at its end, or choose another file.',
  });
}

/** The paths that the instructions apply to: the cluster's whole folder, or only its file and bundle if they are at the repository root. */
function instructionScope(cluster: Cluster, cwd: string): Pick<InstructionsRequest, 'paths' | 'folder'> {
  const file = resolve(cwd, cluster.file);
  const root = findRepositoryRoot(dirname(file)) ?? dirname(file);
  const folder = relative(root, dirname(file)).replaceAll('\\', '/');
  return folder === ''
    ? { paths: [file, resolve(cwd, cluster.secrets)].map((path) => relative(root, path)) }
    : { paths: [`${folder}/**`], folder };
}
