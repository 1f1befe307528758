import { copyFile, mkdir } from 'node:fs/promises';
import { isIPv4 } from 'node:net';
import { dirname, join, resolve } from 'node:path';
import { realEnvironment } from '../../app/environment/environment.ts';
import { IchorError } from '../../base/errors.ts';
import { bootTarget, type BootTarget } from '../../netboot/boot-target.ts';
import { configArguments } from '../../netboot/http/kernel-arguments.ts';
import { isPlainUrl } from '../../netboot/ipxe/words.ts';
import { decodePem } from '../../secrets/bundle.ts';
import { netbootFiles } from '../../netboot/existing/export.ts';
import { PublicFolder } from '../../netboot/existing/public-folder.ts';
import { sameMachines } from '../../netboot/existing/same-machine.ts';
import type { NetbootRequest } from '../../netboot/existing/request.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { requireClusterAndWarn } from '../cluster-file.ts';
import { createTargetFetcher, type TargetWithFiles } from '../../app/netboot/boot-targets.ts';
import { createImagePlanner, firstBootImageOf } from '../../images/node-image.ts';
import { openBundle } from '../../app/credentials/secrets.ts';
import { readOtherMatchboxGroups, writeServedFiles } from '../../app/netboot/served-files.ts';
import type { IchorContext } from '../context.ts';
import { openImageFetcher } from '../image-fetcher.ts';
import { serverOrigin } from '../listen.ts';
import { print, printJson, say } from '../output.ts';
import type { ExportNetbootFlags } from './export.ts';
import { selectNodes } from '../../app/project/cluster-file.ts';
import { counted } from '../../base/plural.ts';

export async function runExportNetboot(this: IchorContext, flags: ExportNetbootFlags): Promise<void> {
  const cluster = await requireClusterAndWarn(this, flags.file);
  const selected = selectNodes(cluster, flags.node);

  // Only matchbox can match by serial number. Firmware formats serials too inconsistently for iPXE file names.
  const hasSerial = ({ serial }: NodeSpec['identity']): boolean => flags.for === 'matchbox' && serial !== undefined;
  const nodes = selected.filter(
    ({ identity }) => identity.macs.length > 0 || identity.uuid !== undefined || hasSerial(identity),
  );
  const left = selected.filter((node) => !nodes.includes(node)).map(({ name }) => name);
  if (nodes.length === 0)
    throw new IchorError('invalid-input', `no node of ${cluster.file} can be identified at boot`, {
      hint: 'Give each node its `mac`. `ichor discover` lists the MACs of machines in maintenance mode.',
    });

  const server = resolveServerUrl(flags, nodes);
  const folder = resolve(this.cwd, flags.to);
  const planOf = createImagePlanner(cluster);
  const config = flags.configServer === undefined ? [] : await configServerArguments(this, cluster, flags.configServer);
  const targets: BootTarget[] = [];
  const fetchImage = openImageFetcher(this, realEnvironment(this), flags.confirm);
  const fetchTarget = createTargetFetcher(cluster, { fetchImage, config });

  for (const node of nodes) {
    const image = node.image.secureboot && node.meta !== undefined ? firstBootImageOf(cluster, node) : planOf(node);
    if (config.length > 0 && image.secureboot)
      say(
        this,
        `warning: ${node.name} boots with Secure Boot, which ignores external kernel arguments. Add the arguments from \`ichor serve config\` to its image.kernelArgs`,
      );

    targets.push(
      flags.download ? await copyBootFiles(folder, await fetchTarget(node)) : bootTarget(node, image, { config }),
    );
  }

  const request: NetbootRequest = {
    cluster: cluster.name,
    targets,
    server,
    tftp: resolveTftpAddress(flags.tftp, server),
    kind: flags.for,
    isFromFactory: flags.download,
    subnet: cluster.network.subnet,
  };
  const files = netbootFiles(request);
  const { written, removed } = await writeServedFiles(folder, files);
  await warn(this, flags, { files, folder, server, left });
  if (flags.output === 'json')
    return printJson(this, {
      folder: flags.to,
      server,
      files: written,
      removed,
      nodes: targets.map(({ node, macs, image }) => ({ node, macs, profile: image.id, args: image.args })),
      left,
    });

  print(
    this,
    `Wrote ${written.length} files for ${counted(targets.length, 'node')} to ${flags.to}. README.md there explains where each file goes.`,
  );
}

interface ExportSummary {
  readonly files: ReadonlyMap<string, string>;
  readonly folder: string;
  readonly server: string;
  /** Nodes that were skipped because they cannot be identified at boot. */
  readonly left: readonly string[];
}

async function warn(
  context: IchorContext,
  flags: ExportNetbootFlags,
  { files, folder, server, left }: ExportSummary,
): Promise<void> {
  if (flags.for === 'matchbox')
    for (const { old, exported, by } of sameMachines(files, await readOtherMatchboxGroups(folder, files)))
      say(
        context,
        `warning: ${join(flags.to, old)} already exists and selects the same machine as ${exported} (${by}). Remove that file, or matchbox may use the old group.`,
      );

  for (const name of left)
    say(
      context,
      `warning: ${name} has neither mac nor uuid${flags.for === 'matchbox' ? ' nor serial' : ''}, so it gets no boot files`,
    );

  for (const { kind, path, why } of new PublicFolder(folder).withheld())
    if (kind === 'keys')
      say(context, `warning: ${join(flags.to, path)} ${why}. Anyone who can reach the server can download it`);

  if (server.startsWith('https:'))
    say(context, `warning: ${server}: iPXE does not support HTTPS on BIOS, or in builds from before 2026`);
}

/** Kernel arguments that point to the config server. The bundle is opened only for the public CA certificate. */
async function configServerArguments(context: IchorContext, cluster: Cluster, url: string): Promise<readonly string[]> {
  const origin = serverOrigin(url, '--config-server');
  if (origin.startsWith('http:')) {
    say(context, `warning: ${origin} does not use TLS, so anyone on the network can read the keys of the cluster`);
    return configArguments(origin);
  }
  return configArguments(origin, decodePem((await openBundle(context, cluster)).certs.os.crt));
}

async function copyBootFiles(folder: string, { target, files }: TargetWithFiles): Promise<BootTarget> {
  for (const [path, { path: from }] of files) {
    const place = join(folder, path);
    await mkdir(dirname(place), { recursive: true });
    await copyFile(from, place);
  }
  return target;
}

/** The HTTP server's URL, which must be the same for all exported nodes. */
function resolveServerUrl(flags: ExportNetbootFlags, nodes: readonly NodeSpec[]): string {
  if (flags.server !== undefined) return checkedServer(flags.server, '--server');

  const named = [...new Set(nodes.flatMap(({ boot }) => boot.server ?? []))];
  const [only, ...others] = named;
  if (only !== undefined && others.length === 0) return checkedServer(only, 'boot.server');

  throw new IchorError(
    'invalid-input',
    only === undefined
      ? 'no URL is set for the server that will host the boot files'
      : `the nodes use different boot servers: ${named.join(', ')}`,
    {
      hint:
        only === undefined
          ? 'Add --server http://HOST:PORT, or set `boot: {server: …}` in the cluster file.'
          : 'Export each server’s nodes separately with --node, or choose one server with --server.',
    },
  );
}

/** Validates the raw text, since it goes into scripts and configs. `URL` alone would accept line breaks and spaces. */
function checkedServer(text: string, source: string): string {
  const url = isPlainUrl(text) && URL.canParse(text) ? new URL(text) : undefined;
  if (url !== undefined && /^https?:$/.test(url.protocol) && url.search === '' && url.username === '')
    return text.replace(/\/+$/, '');
  throw new IchorError('invalid-input', `${source} ${JSON.stringify(text)} is not the URL of an HTTP server`, {
    hint: 'Write the URL that the machines use, with its port, such as http://10.0.4.2:8080.',
  });
}

function resolveTftpAddress(given: string | undefined, server: string): string {
  const address = given ?? new URL(server).hostname;
  if (isIPv4(address)) return address;

  throw new IchorError(
    'invalid-input',
    given === undefined
      ? `${server} uses a host name, but firmware needs the IPv4 address of the TFTP server`
      : `--tftp ${given} is not an IPv4 address`,
    { hint: 'Add --tftp with the address of the TFTP server.' },
  );
}
