import { relative, resolve } from 'node:path';
import { readCluster } from '../../app/import/read-cluster.ts';
import { withVirtualMachines } from '../../app/import/virtual-machines.ts';
import { defaultFile } from '../../app/project/default-file.ts';
import { openProxmox } from '../../app/runs/proxmox.ts';
import { IchorError } from '../../base/errors.ts';
import { counted } from '../../base/plural.ts';
import { shellWord } from '../../base/shell-word.ts';
import { apiOf } from '../../spec/assemble-virtual-machine.ts';
import { proxmox as proxmoxSchema } from '../../spec/schema/proxmox.ts';
import type { ProxmoxApi } from '../../spec/virtual-machine.ts';
import type { IchorContext } from '../context.ts';
import { say } from '../output.ts';
import { openEnvironment } from '../world.ts';
import { DEFAULT_SECRETS, refuseUnwritable, writeImport } from './import-configs.run.ts';
import { endImport, clusterFileFolder } from './import-output.ts';
import type { ImportClusterFlags } from './import.ts';
import { resolverOf } from '../../app/credentials/references.ts';
import { readTalosContext } from '../../app/import/talos-context.ts';
import { talosconfigAccess } from '../cluster/talosconfig-access.ts';

export async function runImportCluster(this: IchorContext, given: ImportClusterFlags): Promise<void> {
  const { to = defaultFile(this.cwd) } = given;
  const secretsTo =
    given.secretsTo ?? relative(this.cwd, resolve(clusterFileFolder(this, { ...given, to }), DEFAULT_SECRETS));
  const flags = { ...given, to, secretsTo, reveal: false, offline: true };
  const chosen = await readTalosContext(this, flags);
  const { proxy } = chosen;
  await refuseUnwritable(this, flags);
  const environment = openEnvironment({ ...this, env: { ICHOR_PROXY: proxy, ...this.env } }, flags);
  if (proxy !== undefined && this.env['ICHOR_PROXY'] === undefined)
    say(this, 'Using the `proxy-url` of the talosconfig. For other commands, set ICHOR_PROXY to it.');
  const api = proxmoxApiOf(flags);
  const proxmox = api && (await openProxmox(this, environment, { api, resolver: resolverOf(this, { file: to }) }));
  const input = await readCluster(
    talosconfigAccess(this, environment, chosen, { ...flags, skipsUnreachable: flags.skipUnreachable }),
  );
  say(this, `Read ${counted(input.configs.length, 'node')} without changing anything.`);
  const placed = proxmox && (await withVirtualMachines(input.configs, proxmox, this.signal));
  const report = await writeImport(this, flags, {
    ...input,
    ...placed,
    notes: [...(input.notes ?? []), ...(placed?.notes ?? [])],
  });

  if (report.findings.length === 0)
    say(
      this,
      `\nNext: \`ichor plan${to === defaultFile(this.cwd) ? '' : ` -f ${shellWord(to)}`}\` should show no changes.`,
    );

  endImport(report);
}

function proxmoxApiOf({ proxmox: url, proxmoxFingerprint: fingerprint }: ImportClusterFlags): ProxmoxApi | undefined {
  if (url === undefined && fingerprint === undefined) return undefined;

  const { data, error } = proxmoxSchema.safeParse({ url: url ?? '', fingerprint, token: { env: 'PROXMOX_TOKEN' } });
  if (data !== undefined) return apiOf(data, '');

  const [issue] = error.issues;
  throw new IchorError(
    'invalid-input',
    `--proxmox${issue?.path[0] === 'url' ? '' : '-fingerprint'}: ${issue?.message}`,
  );
}
