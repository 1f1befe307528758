/** `ichor serve netboot … --recipe`: prints how to run the same command as a service. */
import { existsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { resolve } from 'node:path';
import { requireCluster } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import { chooseInterface } from '../../app/netboot/interface.ts';
import { standaloneMode } from '../../app/netboot/standalone.ts';
import { findIpxeBinaries, SYSTEM_FOLDERS } from '../../netboot/ipxe/binaries.ts';
import { listenAddress } from '../listen.ts';
import { print } from '../output.ts';
import { renderContainer, renderUnits, type RECIPES } from '../terminal/service-recipe.ts';
import type { ServeNetbootFlags } from './serve.ts';
import { ownCommand } from '../../base/executable.ts';

export const HTTP_PORT = 8_080;

export async function printRecipe(
  context: IchorContext,
  flags: ServeNetbootFlags,
  kind: (typeof RECIPES)[number],
): Promise<void> {
  const cluster = await requireCluster(context, flags.file);
  const ageKeyFile = standaloneMode(cluster, flags) === 'keyless' ? undefined : findAgeKeyFile(context);
  const { username, uid, gid } = userInfo();
  const recipe = {
    cluster: cluster.name,
    command: [
      ...ownCommand(),
      'serve',
      'netboot',
      ...(flags.standalone ? ['--standalone'] : []),
      ...flagsToArguments(flags),
    ],
    folder: context.cwd,
    user: username,
    home: context.homeDir,
  };
  if (kind === 'container')
    return print(context, renderContainer({ ...recipe, uid, gid, ageKeyFile, served: servedPaths(context, flags) }));

  const listen = flags.listen === undefined ? undefined : listenAddress(flags.listen);
  const { name: device, address } = chooseInterface(cluster, listen?.host);
  return print(context, renderUnits({ ...recipe, device, address, httpPort: listen?.port ?? HTTP_PORT }));
}

/** Names each binary, since it may be a link that leads out of its folder. The working folder is mounted anyway. */
function servedPaths({ cwd }: IchorContext, { ipxe, matchbox = '.' }: ServeNetbootFlags): readonly string[] {
  const binaries = findIpxeBinaries(ipxe === undefined ? SYSTEM_FOLDERS : [resolve(cwd, ipxe)]);
  return [...binaries.map(({ path }) => path), resolve(cwd, matchbox)].filter((path) => path !== resolve(cwd));
}

function findAgeKeyFile({ env, cwd, homeDir }: IchorContext): string | undefined {
  const usual = `${env['XDG_CONFIG_HOME'] || `${homeDir}/.config`}/sops/age/keys.txt`;
  const path = resolve(cwd, env['SOPS_AGE_KEY_FILE'] || usual);
  return existsSync(path) ? path : undefined;
}

function flagsToArguments(flags: ServeNetbootFlags): readonly string[] {
  const { file, listen, ipxe, arm, confirm, addresses, matchbox, unknown, configPort } = flags;
  const given: Readonly<Record<string, string | undefined>> = {
    file,
    listen,
    ipxe,
    arm: arm?.join(','),
    confirm: confirm?.join(','),
    addresses,
    matchbox,
    unknown: unknown === 'hold' ? undefined : unknown,
    'config-port': configPort === 8_443 ? undefined : String(configPort),
    for: arm === undefined ? undefined : `${Math.round(flags.for / 1_000)}s`,
  };

  return Object.entries(given).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, value]));
}
