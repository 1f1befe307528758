/** The moves in which no machine fails: edits, care, and runs that are killed or meet each other. */
import { expect } from 'vitest';
import { addressOf, SITE } from '../cluster/site.ts';
import { at, nodeObject, specOf, configOf } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import { backUp, editNode, killAndRepeat, patchNode, type Move } from './move.ts';
import { parse, stringify } from 'yaml';

const APPLY = 'apply --yes';
const ACCEPTED = /step-progress: accepted/;
const sysctl = (name: string, value: string): object => ({ machine: { sysctls: { [`net.ipv4.${name}`]: value } } });

export const CHANGES: Readonly<Record<string, Move>> = {
  async 'a label'(lab, node) {
    editNode(lab, node, { labels: { 'example.org/tier': 'gold' } });
    await lab.ichor(APPLY);
    expect(at(await nodeObject(lab, node), 'metadata', 'labels', 'example.org/tier')).toBe('gold');
  },
  async 'a taint, by a saved plan'(lab, node) {
    editNode(lab, node, { taints: { 'example.org/slow': 'PreferNoSchedule' } });
    await lab.ichor('plan --out plan.json', 2);
    await lab.ichor('apply --plan plan.json');
    expect(JSON.stringify(at(await nodeObject(lab, node), 'spec', 'taints'))).toContain('example.org/slow');
  },
  async 'a sysctl, killed'(lab) {
    lab.edit((file) => file.patches.push(sysctl('tcp_keepalive_time', '600')));
    await killAndRepeat(lab, APPLY, ACCEPTED);
    for (const node of lab.nodes) expect(await readSysctl(lab, node, 'tcp_keepalive_time')).toBe('600');
  },
  async 'a kubelet flag, killed'(lab, node) {
    patchNode(lab, node, { machine: { kubelet: { extraArgs: { 'max-pods': '120' } } } });
    await killAndRepeat(lab, APPLY, ACCEPTED);
    await lab.eventually(async () => expect(at(await nodeObject(lab, node), 'status', 'capacity', 'pods')).toBe('120'));
  },
  async 'an API server flag, killed'(lab, node) {
    patchNode(lab, node, { cluster: { apiServer: { extraArgs: { 'event-ttl': '2h' } } } });
    await killAndRepeat(lab, APPLY, ACCEPTED);
  },
  async 'a wrong kubelet flag is taken back'(lab, node) {
    const base = lab.file;
    patchNode(lab, node, { machine: { kubelet: { extraArgs: { 'max-pods': 'many' } } } });
    const { text } = await lab.ichor(APPLY, 3).finally(() => lab.write(base));

    expect(text).toMatch(/invalid argument .*many[^]*The change was reverted/);
    expect(lab.takeReverts()).toHaveLength(1);
    await lab.ichor(APPLY);
  },
  async 'a host entry, with a plan that another edit outdates'(lab, node) {
    patchNode(lab, node, { machine: { network: { extraHostEntries: [{ ip: SITE.gateway, aliases: ['router'] }] } } });
    await lab.ichor('plan --out plan.json', 2);
    patchNode(lab, node, sysctl('tcp_syn_retries', '5'));
    await lab.ichor('apply --plan plan.json', 4);
    await lab.ichor(APPLY);
  },
  async 'a reboot keeps the cordon of a user'(lab, node) {
    await lab.witness.kubectl('cordon', node);
    await lab.ichor(`reboot ${node} --yes`);
    expect(at(await nodeObject(lab, node), 'spec', 'unschedulable')).toBe(true);
    await lab.witness.kubectl('uncordon', node);
  },
  async 'other name servers'(lab) {
    lab.edit((file) => (file.network['nameservers'] = SITE.nameservers.toReversed()));
    await lab.ichor(APPLY);
  },
  async 'a setting is taken out again'(lab, node) {
    const base = lab.file;
    const before = await readSysctl(lab, node, 'tcp_fin_timeout');
    patchNode(lab, node, sysctl('tcp_fin_timeout', '33'));
    await lab.ichor(APPLY);
    lab.write(base);
    await lab.ichor(APPLY);
    expect(await readSysctl(lab, node, 'tcp_fin_timeout')).toBe(before);
  },
  async 'a new address, and back with a kill'(lab, node) {
    setAddress(lab, node, '10.5.0.44');
    await lab.ichor(`${APPLY} --confirm move:${node}`);
    await lab.application.check();
    setAddress(lab, node, addressOf(node));
    await killAndRepeat(lab, `${APPLY} --confirm move:${node}`, ACCEPTED);
  },
  async 'a rename, and back'(lab) {
    const base = lab.file;
    const node = lab.nodes.find((name) => name !== lab.application.pinnedTo) ?? '';
    lab.edit((file) => {
      file.nodes[`${node}-attic`] = file.nodes[node] ?? {};
      delete file.nodes[node];
    });
    await lab.ichor(`${APPLY} --confirm rename:${node}-attic`);
    await lab.application.check();
    lab.write(base);
    await lab.ichor(`${APPLY} --confirm rename:${node}`);
  },
  async 'a worker comes and goes'(lab) {
    await lab.addNodes('w-1');
    await lab.ichor(APPLY);
    await lab.application.check();
    await lab.ichor('remove w-1 --yes --confirm erase:w-1 --edit');
  },
  async 'a worker gets a new address and a new name'(lab) {
    await lab.addNodes('w-2');
    await lab.ichor(APPLY);
    setAddress(lab, 'w-2', '10.5.0.45');
    await lab.ichor(`${APPLY} --confirm move:w-2`);
    await lab.application.checkNodePorts();
    lab.write(parse(stringify(lab.file).replace('w-2:', 'w-2-shed:')));
    await lab.ichor(`${APPLY} --confirm rename:w-2-shed`);
    await lab.application.check();
    await lab.ichor('remove w-2-shed --yes --confirm erase:w-2-shed --edit');
  },
  async 'a move to another house, killed and cancelled'(lab) {
    const base = lab.file;
    await lab.renewCredentials();
    lab.write(parse(stringify(base).replaceAll('10.5.0.', '192.168.7.')));
    const run = lab.start(`${APPLY} --confirm move:lab/offline`);
    const isPrepared = await run.says(/^cp-\d step-done/);
    await run.stop('SIGKILL');
    lab.write(base);
    expect(isPrepared, run.said()).toBe(true);
    expect((await lab.ichor(APPLY)).text).toContain('cancel the prepared move of cp-');
    for (const node of lab.nodes) expect(await configOf(lab, node)).not.toContain('192.168.7.');
  },
  async 'a closed window holds a kubelet flag'(lab, node) {
    patchNode(lab, node, { machine: { kubelet: { extraArgs: { 'event-burst': '50' } } } });
    const base = lab.file;
    const day = ['thu', 'fri', 'sat', 'sun', 'mon', 'tue', 'wed'][new Date().getUTCDay()];
    lab.edit(
      (file) =>
        (file['limits'] = {
          ...Object(file['limits']),
          windows: [{ days: [day], hours: '02:00-04:00', timezone: 'UTC' }],
        }),
    );
    await lab.ichor(APPLY, 2);
    expect(await configOf(lab, node)).not.toContain('event-burst');

    await lab.ichor(`${APPLY} --confirm skip:window`);
    lab.write(base);
  },
  async 'a reboot, which holds off the operations of another computer'(lab, node) {
    const run = lab.start(`reboot ${node} --yes`);
    await run.says(/step-started/);
    const other = lab.nodes.find((name) => name !== node);
    const commands = [
      'etcd defrag',
      `shutdown ${other} --confirm stop:${other}`,
      `reset ${other} --confirm erase:${other}`,
    ];
    const refused = commands.map((command, index) => lab.start(`${command} --yes`, `other-${index}`).ended);
    for (const { code, text } of await Promise.all(refused)) expect(code, text).toBe(4);
    expect(await run.ended).toMatchObject({ code: 0 });
  },
  async 'a gate holds a wipe'(lab, node) {
    const base = lab.file;
    const object = { apiVersion: 'v1', kind: 'Node', condition: 'Ready=False' };
    lab.edit((file) => Object.assign(file, { gates: { closed: { object } } }));
    const uid = at(await nodeObject(lab, node), 'metadata', 'uid');
    await lab
      .ichorUntil(`rebuild --node ${node} --yes --confirm erase:${node}`, /step-.*Ready=True/)
      .finally(() => lab.write(base));
    expect(at(await nodeObject(lab, node), 'metadata', 'uid')).toBe(uid);
  },
  async 'a watcher reports drift'(lab, node) {
    const base = lab.file;
    patchNode(lab, node, sysctl('tcp_keepalive_probes', '5'));
    const watcher = lab.start('watch --interval 5 --alert-after 1');
    const isSaid = await Promise.race([watcher.says(/alert-firing.*Drift/), lab.wait(600_000)]);
    await watcher.stop();
    lab.write(base);
    expect(isSaid).toBe(true);
  },
  async 'a backup is verified and rehearsed'(lab) {
    const location = await backUp(lab);
    await lab.ichor(`backup verify ${location}`);
    await lab.ichor(`restore ${location} --rehearse`);
  },
  async 'the running cluster is imported'(lab) {
    await backUp(lab);
    const recipient = String(at(lab.file, 'backup', 'recipients', 0));
    await lab.ichor('talosconfig --to given-talosconfig');
    await lab.ichor(`import cluster --talosconfig given-talosconfig --to imported.yaml --age ${recipient}`);
    expect((await lab.ichor('plan -f imported.yaml')).text).toContain('Nothing to do');
  },
  async 'a new Talos CA, killed'(lab) {
    await killAndRepeat(lab, 'rotate talos-ca --yes --confirm interrupt:talos-ca,overwrite:secrets', /^cp-. step-done/);
    await lab.renewCredentials();
  },
  'a new bootstrap token': (lab) =>
    lab.ichor('rotate bootstrap-token --yes --confirm interrupt:bootstrap-token,overwrite:secrets'),
  'a reboot, killed in the drain': (lab, node) =>
    killAndRepeat(lab, `reboot ${node} --yes`, /step-.*(cordon|evict|drain)/),
  'reboot --all': (lab) => lab.ichor('reboot --all --yes'),
  'drill node': (lab, node) => lab.ichor(`drill node ${node} --yes`),
  'drill vip': (lab) => lab.ichor('drill vip --yes'),
  'etcd defrag': (lab) => lab.ichor('etcd defrag --yes'),
  'doctor --probe': (lab) => lab.ichor('doctor --probe'),
};

async function readSysctl(lab: Lab, node: string, name: string): Promise<unknown> {
  const kind = 'runtime/KernelParamStatuses.runtime.talos.dev';
  return at(await specOf(lab, node, kind, `proc.sys.net.ipv4.${name}`), 'current');
}

function setAddress(lab: Lab, node: string, address: string): void {
  editNode(lab, node, { address });
  lab.site.setAddress(node, address);
}
