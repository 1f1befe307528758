/** `npm run talos -- VERB`: a real Talos cluster to type commands at. */
import { once } from 'node:events';
import { relative } from 'node:path';
import { parseArgs } from 'node:util';
import { runningCluster, startCluster, takeDown } from './cluster/cluster.ts';
import { builtIchor } from './cluster/folder.ts';
import { addressOf, FIRMWARES, nodeNames } from './cluster/site.ts';
import { DEFAULT_TALOS, KUBERNETES_VERSIONS, parseTalosVersion } from './cluster/versions.ts';
import { lendNodes } from './lab/lent-nodes.ts';

const USAGE = `usage: npm run talos -- VERB

  up [--controlplanes 1] [--workers 1] [--vm] [--controllers] [--cilium VERSION] [--talos ${DEFAULT_TALOS}] [--kubernetes ${KUBERNETES_VERSIONS.newer}]
                               start blank nodes, and stay until Ctrl-C or \`down\`; --vm adds vm-1, a worker on disks in QEMU;
                               with --controlplanes 0 --workers 0 that machine is the only control plane;
                               --member makes it one more control plane; --firmware is ${FIRMWARES.join(', ')};
                               --controllers adds images of real flannel, Flux and Helm, and a Git server;
                               --cilium puts that release of ICHOR_LAB_CILIUM into the file
  down                         end the cluster, and remove what a killed run left
  ichor | talosctl | kubectl … run it in the cluster's network and folder
  exec COMMAND …, shell        the same for any command, or a shell
  given FLAG …                 \`npm run test:talos -- --file cluster.yaml FLAG …\` on the blank nodes, with its manual steps
  stop | kill NODE …           shut down, or cut the power
  erase NODE STATE|EPHEMERAL … cut the power, and empty /system/state or /var
  start | reboot | wipe NODE … [--talos VERSION]
                               start; stop and start; erase and start
`;

async function main([verb = '', ...rest]: readonly string[]): Promise<number> {
  if (verb === 'up') await up(rest);
  else if (verb === 'down') await takeDown();
  else if (['ichor', 'talosctl', 'kubectl'].includes(verb)) return runInside([verb, ...rest]);
  else if (verb === 'exec' && rest.length > 0) return runInside(rest);
  else if (verb === 'shell') return runInside([process.env['SHELL'] ?? 'sh']);
  else if (verb === 'given') return lendNodes(runningCluster(), rest);
  else if (verb === 'erase') await erase(rest);
  else if (verb === 'start' || verb === 'stop' || verb === 'kill' || verb === 'reboot' || verb === 'wipe') {
    const { values, positionals } = parseArgs({
      args: rest,
      options: { talos: { type: 'string' } },
      allowPositionals: true,
    });
    if (positionals.length === 0) throw new Error(`name the nodes: npm run talos -- ${verb} cp-1`);

    const talos = values.talos === undefined ? undefined : parseTalosVersion(values.talos);
    await Promise.all(positionals.map((node) => runningCluster()[verb](node, talos)));
  } else {
    process.stderr.write(USAGE);
    return 1;
  }
  return 0;
}

async function up(args: string[]): Promise<void> {
  const text = (value: string) => ({ type: 'string', default: value }) as const;
  const options = {
    controlplanes: text('1'),
    workers: text('1'),
    vm: { type: 'boolean', default: false } as const,
    member: { type: 'boolean', default: false } as const,
    firmware: text('uefi'),
    controllers: { type: 'boolean', default: false } as const,
    cilium: { type: 'string' } as const,
    talos: text(DEFAULT_TALOS),
    kubernetes: text(KUBERNETES_VERSIONS.newer),
  };
  const { values } = parseArgs({ args, options });
  const isVmAlone = values.vm && values.controlplanes === '0' && values.workers === '0';
  if (!isVmAlone && !(/^[1-9]$/.test(values.controlplanes) && /^\d$/.test(values.workers)))
    throw new Error('a cluster has 1 to 9 control planes and 0 to 9 workers, or none of both and --vm');

  const vmFirmware = FIRMWARES.find((name) => name === values.firmware);
  if (vmFirmware === undefined) throw new Error(`the firmware is one of ${FIRMWARES.join(', ')}`);

  const vm = { hasVm: values.vm, isVmMember: values.member, vmFirmware };
  const shape = { controlPlanes: Number(values.controlplanes), workers: Number(values.workers), ...vm };
  const versions = { talos: parseTalosVersion(values.talos), kubernetes: values.kubernetes.replace(/^v/, '') };
  if (!Object.values(KUBERNETES_VERSIONS).includes(versions.kubernetes))
    throw new Error(
      `the registry has Kubernetes ${Object.values(KUBERNETES_VERSIONS).join(' and ')}; ICHOR_LAB_KUBERNETES chooses another pair (docs/talos-lab.md)`,
    );

  const cilium = values.cilium === undefined ? undefined : { version: values.cilium };
  const { cluster, ended } = await startCluster({ ...shape, ...versions, hasControllers: values.controllers, cilium });

  const nodes = nodeNames(shape).map((node) => `${node} (${addressOf(node)})`);
  process.stdout.write(
    `In maintenance mode: ${nodes.join(', ')}\n` +
      `cluster.yaml, its secrets and the consoles (nodes/) are in ${relative('.', cluster.folder)}.\n` +
      'Ready. In another terminal: npm run talos -- ichor apply\n',
  );
  await Promise.race([ended, ...['SIGINT', 'SIGTERM', 'SIGHUP'].map((name) => once(process, name))]);
  await cluster.down();
  process.stdout.write('The cluster is gone, and the settings of this computer are as before.\n');
}

function erase([node = '', ...names]: readonly string[]): Promise<void> {
  const volumes = (['STATE', 'EPHEMERAL'] as const).filter((name) => names.includes(name));
  if (volumes.length === 0 || volumes.length < names.length)
    throw new Error('name a node, and STATE, EPHEMERAL or both');
  return runningCluster().erase(node, volumes);
}

async function runInside(command: readonly string[]): Promise<number> {
  const cluster = runningCluster();
  if (command[0] !== 'talosctl' && command[0] !== 'kubectl') builtIchor();
  const child = cluster.spawn(command, 'inherit');

  // Ctrl-C reaches the command by itself, which decides what to do.
  process.on('SIGINT', () => undefined);
  process.on('SIGTERM', () => child.kill());
  const [code] = await once(child, 'exit');
  return code ?? 130;
}

process.exitCode = await main(process.argv.slice(2)).catch((reason: unknown) => {
  process.stderr.write(`${reason instanceof Error ? reason.message : String(reason)}\n`);
  return 1;
});
