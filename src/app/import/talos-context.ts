/** Reads the context of a talosconfig with which a running cluster is read. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { readTextFile } from '../../base/text-file.ts';
import {
  parseTalosconfig,
  requireUsableContext,
  talosconfigPath,
  type TalosContext,
} from '../../secrets/talosconfig.ts';
import { readYaml } from '../../secrets/yaml-source.ts';
import { TALOSCONFIG_KIND } from '../../spec/other-file.ts';
import type { Host } from '../environment/host.ts';
import { readAs, wayInFrom } from '../project/other-files.ts';

export interface ContextChoice {
  readonly talosconfig?: string;
  readonly context?: string;
}

interface NamedContext {
  readonly name: string;
  readonly context: TalosContext;
}

export async function readTalosContext(host: Host, choice: ContextChoice): Promise<TalosContext> {
  return (await readNamedTalosContext(host, choice)).context;
}

export function readNamedTalosContext({ env, cwd }: Host, choice: ContextChoice): Promise<NamedContext> {
  const file = talosconfigPath(env, choice.talosconfig);
  if (!existsSync(resolve(cwd, file)))
    throw new IchorError('not-found', `there is no talosconfig ${file}`, {
      hint:
        wayInFrom(cwd, '.') ??
        'Pass an admin talosconfig with --talosconfig. If you have only other files of the cluster, `ichor check FILE` shows how to use each.',
    });

  return readAs(cwd, file, TALOSCONFIG_KIND, () => chosenContext(readTextFile(resolve(cwd, file), file), file, choice));
}

const NOT_OF_OMNI = 'Ichor needs a certificate with the role os:admin, which Omni’s talosconfigs do not have.';

function chosenContext(text: string, file: string, choice: ContextChoice): NamedContext {
  const talosconfig = parseTalosconfig(text, file);
  const name = choice.context ?? talosconfig.context;
  const found = talosconfig.contexts.get(name);
  if (found !== undefined) return { name, context: requireUsableContext(found, file) };

  const names = [...talosconfig.contexts.keys()];
  const isOfOmni = readYaml(text, file).document.hasIn(['contexts', name, 'auth', 'siderov1']);
  const hints = [
    ...(isOfOmni || names.length === 0 ? [NOT_OF_OMNI] : []),
    ...(names.length === 0 ? [] : [`Choose one with --context: ${names.join(', ')}.`]),
  ];
  throw new IchorError('not-found', `${file} has no context ${JSON.stringify(name)} with a client certificate`, {
    hint: hints.join(' '),
  });
}
