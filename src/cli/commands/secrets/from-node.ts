/** Reads a running node's machine config over the Talos API, to recover a lost bundle. The config is never printed. */
import { resolve } from 'node:path';
import { IchorError } from '../../../base/errors.ts';
import { decodePem } from '../../../secrets/bundle.ts';
import { readOptionalFile } from '../../../secrets/private-file.ts';
import {
  parseTalosconfig,
  requireUsableContext,
  talosconfigPath,
  type TalosContext,
} from '../../../secrets/talosconfig.ts';
import { TALOS_API_PORT, type TalosTarget } from '../../../talos-api/port.ts';
import { readActiveMachineConfig } from '../../../talos-api/resources/machine-config.ts';
import { talosNetwork } from '../../../app/nodes/access.ts';
import type { IchorContext } from '../../context.ts';
import { openEnvironment } from '../../world.ts';
import { readAs } from '../../../app/project/other-files.ts';
import { TALOSCONFIG_KIND } from '../../../spec/other-file.ts';

export interface FromNodeFlags {
  readonly talosconfig?: string;
  readonly context?: string;
  readonly world?: string;
}

export async function readNodeConfig(context: IchorContext, node: string, flags: FromNodeFlags): Promise<string> {
  const file = talosconfigPath(context.env, flags.talosconfig);
  const { ca, crt, key } = await readAs(context.cwd, file, TALOSCONFIG_KIND, () => openContext(context, flags, file));
  const credentials = { caPem: decodePem(ca), certPem: decodePem(crt), keyPem: decodePem(key) };
  using session = talosNetwork(openEnvironment(context, flags)).connector.secure(parseTarget(node), credentials);

  const config = await readActiveMachineConfig(session, { signal: context.signal });
  if (config !== undefined) return config.text;

  throw new IchorError('not-found', `${node} is in maintenance mode, so it has no machine config`, {
    hint: 'Specify a running control plane.',
  });
}

async function openContext(context: IchorContext, flags: FromNodeFlags, file: string): Promise<TalosContext> {
  const text = await readOptionalFile(resolve(context.cwd, file));
  if (text === undefined) {
    throw new IchorError('not-found', `there is no talosconfig ${file}`, {
      hint: 'Pass a talosconfig that has the role os:admin with --talosconfig. Without one, the secrets can be read only from a control plane’s disk.',
    });
  }

  const { context: current, contexts } = parseTalosconfig(text, file);
  const name = flags.context ?? current;
  const found = contexts.get(name);
  if (found !== undefined) return requireUsableContext(found, file);

  throw new IchorError('not-found', `${file} has no context ${JSON.stringify(name)} with a certificate`, {
    hint: `It has ${[...contexts.keys()].join(', ') || 'none'}. Choose one with --context.`,
  });
}

/** Parses a node address, such as `10.0.4.101`, `cp-1.example:50000`, `[fd00::1]:50000` or `fd00::1`. */
function parseTarget(text: string): TalosTarget {
  const match = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(text);
  const host = match?.[1] ?? match?.[2] ?? text;
  return { node: text, host, port: Number(match?.[3] ?? TALOS_API_PORT) };
}
