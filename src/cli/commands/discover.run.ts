import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import ipaddr from 'ipaddr.js';
import { issueCredentials, openBundle, throwawayBundle } from '../../app/credentials/secrets.ts';
import { defaultFile } from '../../app/project/default-file.ts';
import { IchorError } from '../../base/errors.ts';
import { discover, type DiscoveredMachine } from '../../observe/discovery/discover.ts';
import { knownAddresses, searchRanges } from '../../observe/discovery/subnet-scan.ts';
import { createTcpProbe } from '../../observe/discovery/tcp-probe.ts';
import { LOCAL_NETWORK_HINT, mayLackPermission } from '../../observe/facts/port-state.ts';
import type { Cluster } from '../../spec/model.ts';
import { createTalosConnector } from '../../talos-api/sockets.ts';
import { requireCluster } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import { print, printJson, say } from '../output.ts';
import { renderMachines } from '../terminal/discovered.ts';
import { openEnvironment } from '../world.ts';
import type { DiscoverFlags } from './discover.ts';

export async function runDiscover(this: IchorContext, flags: DiscoverFlags): Promise<void> {
  const hasFile = flags.file !== undefined || existsSync(resolve(this.cwd, defaultFile(this.cwd)));
  const cluster = hasFile ? await requireCluster(this, flags.file) : undefined;
  const subnet = flags.subnet ?? cluster?.network.subnet;
  const ranges = searchRanges(subnet, cluster === undefined ? [] : knownAddresses(cluster));
  if (subnet === undefined || ranges.length === 0) throw unscannableSubnetError(subnet);
  if (flags.write && cluster === undefined)
    throw new IchorError('invalid-input', 'there is no cluster file to write into', {
      hint: 'Specify the cluster file with --file.',
    });

  const { clock, dialer } = openEnvironment(this, flags);
  const credentials = await credentialsFor(this, cluster);
  const request = {
    connector: createTalosConnector({ clock, dialer }),
    credentials: credentials.talos,
    probe: createTcpProbe(dialer, clock),
    cluster,
  };
  const machines: DiscoveredMachine[] = [];

  for (const [index, range] of ranges.entries()) {
    say(
      this,
      `Looking for Talos machines in ${range}${ranges.length === 1 ? '' : ` (${index + 1} of ${ranges.length})`} …`,
    );
    machines.push(...(await discover({ ...request, subnet: range }, this.signal)));

    // Each range takes seconds to scan, so stop once all nodes are found, unless --subnet was given.
    if (flags.subnet === undefined && cluster !== undefined && missingNodes(cluster, machines).length === 0) break;
  }

  if (machines.length === 0 && mayLackPermission('no-host')) say(this, LOCAL_NETWORK_HINT);
  if (flags.write && cluster !== undefined)
    return await writeDiscoveredAddresses(this, flags, { cluster, subnet, machines });
  if (flags.output === 'json') return printJson(this, { subnet, machines });

  print(
    this,
    machines.length === 0 ? `No Talos machine was found in ${subnet} (port 50000).` : renderMachines(machines),
  );
}

function unscannableSubnetError(subnet: string | undefined): IchorError {
  if (subnet === undefined)
    return new IchorError('invalid-input', 'there is no subnet to search', {
      hint: 'Pass --subnet 192.168.1.0/24, or set `network.subnet` in the cluster file.',
    });
  return ipaddr.IPv4.isValidCIDR(subnet)
    ? new IchorError('invalid-input', `${subnet} is too large to search, and the cluster file has no address in it`, {
        hint: 'Pass a smaller range that contains the machines, a /16 at most, with --subnet.',
      })
    : new IchorError('invalid-input', `${subnet} is not an IPv4 network that can be searched`, {
        hint: 'Write it as 192.168.1.0/24. `ichor check --live` checks the machines in the cluster file, including IPv6 ones.',
      });
}

function missingNodes({ nodes }: Cluster, machines: readonly DiscoveredMachine[]): readonly string[] {
  return nodes
    .map(({ name }) => name)
    .filter((name) => !machines.some((machine) => 'node' in machine && machine.node === name));
}

async function writeDiscoveredAddresses(
  context: IchorContext,
  flags: DiscoverFlags,
  found: {
    readonly cluster: Cluster;
    readonly subnet: string;
    readonly machines: readonly DiscoveredMachine[];
  },
): Promise<void> {
  const { cluster, subnet, machines } = found;
  const { planLeases, showLeases, writeLeases } = await import('./discover-write.run.ts');
  const update = await planLeases(context, cluster, machines);

  if (flags.output === 'json')
    printJson(context, { subnet, machines, changes: update.changes, written: !flags.dryRun });
  else {
    print(context, `${renderMachines(machines)}\n`);
    showLeases(context, cluster, update);
  }

  const missing = missingNodes(cluster, machines);
  if (missing.length > 0) say(context, `Not found: ${missing.join(', ')}.`);
  if (!flags.dryRun) await writeLeases(context, update);
}

/** Falls back to throwaway credentials if there is no bundle. Configured machines then correctly appear as foreign. */
async function credentialsFor(context: IchorContext, cluster: Cluster | undefined) {
  const known = cluster !== undefined && existsSync(resolve(context.cwd, cluster.secrets));
  return issueCredentials(
    known ? await openBundle(context, cluster) : await throwawayBundle(context, 'v1.13'),
    context,
  );
}
