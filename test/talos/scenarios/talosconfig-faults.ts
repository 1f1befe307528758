/** Faults from public reports, made by hand on a cluster that talosctl has brought up. Each node's sound config is in `NODE.yaml`. */
import { expect } from 'vitest';
import type { Cause } from '../../../src/health/diagnose.ts';
import { DEAD_API_SERVICE, DEAD_WEBHOOK } from '../../support/broken-objects.ts';
import { addressOf, SITE } from '../cluster/site.ts';
import { advisedCommands, askDoctor } from '../lab/advice.ts';
import type { Lab } from '../lab/lab.ts';
import { askWithoutFile } from '../lab/without-file.ts';
import { filter, kubectl, patch, patchArguments, talosctl, type Undo } from './doctor.ts';

interface Fault {
  /** Matches the rule of the first cause, and its nodes. */
  readonly first: RegExp;
  make(lab: Lab): Promise<Undo>;
}

const document = (kind: string, fields: object): object => ({ apiVersion: 'v1alpha1', kind, ...fields });
const NEW_ADDRESS = '10.5.0.57';

const FAULTS: Readonly<Record<string, Fault>> = {
  earlierAddress: {
    first: /^api-advertised-wrongly/,
    async make(lab) {
      await startApiServerAtSecondAddress(lab);
      return async () => {
        const [cause] = await askWithoutFile(lab);
        for (const argv of advisedCommands(cause, { choose: /^talosctl .* restart / })) await lab.real.output(...argv);
        await expectApiServerAt(lab, addressOf('cp-3'));
      };
    },
  },
  apiService: { first: /^api-service-down/, make: (lab) => create(lab, DEAD_API_SERVICE) },
  webhook: { first: /^webhook-down/, make: (lab) => create(lab, DEAD_WEBHOOK) },
  servingCertificate: {
    first: /^serving-certificate-pending cp-2$/,
    make: (lab) => patchArguments(lab, 'cp-2', 'kubelet', { 'rotate-server-certificates': 'true' }),
  },
  mirrorPath: {
    first: /^image-not-found cp-2$/,
    make: async (lab) =>
      withPull(
        lab,
        await patch(lab, 'cp-2', { machine: { registries: { mirrors: { '*': { overridePath: true } } } } }),
      ),
  },
  nameServers: {
    first: /^dns-fails cp-2$/,
    make: (lab) => withPull(lab, filter(lab, 'cp-2', 'output', `ip daddr ${SITE.nameservers[0]}/24 udp dport 53 drop`)),
  },
  corefile: {
    first: /^corefile-edited/,
    async make(lab) {
      const configMap = ['--namespace=kube-system', 'configmap/coredns'];
      const good = await kubectl(lab, 'get', ...configMap, '--output=jsonpath={.data.Corefile}');
      const write = (Corefile: string) =>
        kubectl(lab, 'patch', ...configMap, `--patch=${JSON.stringify({ data: { Corefile } })}`);
      await write(good.replace('    forward', '    hosts {\n        10.5.0.11 nas.home.arpa\n    }\n    forward'));
      return () => write(good);
    },
  },
  podSecurity: {
    first: /^api-server-crashes cp-1 cp-2 cp-3$/,
    async make(lab) {
      const configuration = { exemptions: { namespaces: ['kube-system'] } };
      for (const node of lab.nodes)
        await patch(lab, node, document('KubeAdmissionControlConfig', { name: 'PodSecurity', configuration }));
      return () => Promise.all(lab.nodes.map((node) => restoreConfig(lab, node)));
    },
  },
  fullEtcd: {
    first: /^etcd-full/,
    async make(lab) {
      const undo = await patchArguments(lab, 'cp-3', 'etcd', { 'quota-backend-bytes': '100000' });
      return async () => {
        await undo();
        await lab.eventually(() => talosctl(lab, 'cp-3', 'etcd', 'alarm', 'disarm'));
      };
    },
  },
  address: { first: /^address-changed cp-3$/, make: moveNode },
  hostname: {
    first: /^hostname-changed/,
    async make(lab) {
      const undo = await patch(lab, 'cp-3', document('HostnameConfig', { auto: 'off', hostname: 'renamed' }));
      return async () => [await undo(), await kubectl(lab, 'delete', 'node/renamed')];
    },
  },
};

/** A stage for each fault: both doctors name the same first cause, and no error is left after its repair. */
export const faultStages = Object.fromEntries(
  Object.entries(FAULTS).map(([name, { first, make }]) => [
    name,
    async (lab: Lab): Promise<void> => {
      const undo = await make(lab);
      const withFile = await firstCause(lab, () => askDoctor(lab), first);
      const without = await firstCause(lab, () => askWithoutFile(lab), first);
      lab.log(`${name}: ${withFile} with the file, ${without} with a talosconfig alone`);
      expect.soft(withFile, `${name}, with the file`).toMatch(first);
      expect.soft(without, `${name}, with a talosconfig alone`).toMatch(first);

      await undo();
      await expectNoError(lab);
    },
  ]),
);

/** The kubelet waits up to five minutes before it starts a crashed pod again. */
export async function expectNoError(lab: Lab): Promise<void> {
  await lab.eventually(async () => {
    const errors = (await askWithoutFile(lab)).filter(({ severity }) => severity === 'error');
    expect(errors.map(({ summary }) => summary)).toEqual([]);
  }, 100_000);
}

/** A fault takes a while to show. Returns the last answer if none matches. */
async function firstCause(lab: Lab, ask: () => Promise<readonly Cause[]>, wanted: RegExp): Promise<string> {
  let first = '';
  for (const until = Date.now() + 150_000; !wanted.test(first) && Date.now() < until;) {
    await lab.wait(3_000);
    const [cause] = await ask();
    first = cause === undefined ? 'nothing' : [cause.rule, ...cause.nodes.toSorted()].join(' ');
  }

  return first;
}

async function moveNode(lab: Lab): Promise<Undo> {
  // An API server that starts during the move would keep the other address.
  await expectApiServerAt(lab, addressOf('cp-3'));
  lab.writeFile('moved.yaml', lab.readFile('cp-3.yaml').replace(`${addressOf('cp-3')}/24`, `${NEW_ADDRESS}/24`));
  await talosctl(lab, 'cp-3', 'apply-config', '--mode=no-reboot', '--file=moved.yaml');

  return async () => {
    const moved = ['talosctl', '-e', NEW_ADDRESS, '-n', NEW_ADDRESS];
    await lab.real.output(...moved, 'apply-config', '--mode=no-reboot', '--file=cp-3.yaml');
    // The kernel has dropped flannel's routes with the address.
    const flannel = ['--namespace=kube-system', '--selector=k8s-app=flannel', '--field-selector=spec.nodeName=cp-3'];
    await lab.eventually(() => kubectl(lab, 'delete', 'pod', ...flannel));
  };
}

/** The address is gone afterwards. A move there and back does the same only if it ends before etcd is cut off, when Talos stops the API server. */
async function startApiServerAtSecondAddress(lab: Lab): Promise<void> {
  const ip = (verb: string): unknown =>
    lab.real.inNetworkOf('cp-3', 'ip', 'address', verb, `${NEW_ADDRESS}/24`, 'dev', 'eth0');
  ip('add');
  const undo = await patchArguments(lab, 'cp-3', 'kubelet', { 'node-ip': NEW_ADDRESS });
  await lab.eventually(async () => expect(await kubectl(lab, 'get', 'node/cp-3', '-o', 'wide')).toContain(NEW_ADDRESS));

  // The new certificate has restarted the API server too, perhaps before the Node had the address.
  await lab.wait(40_000);
  if (!(await talosctl(lab, 'cp-3', 'processes')).includes(`--advertise-address=${NEW_ADDRESS}`))
    await talosctl(lab, 'cp-3', 'restart', '-k', 'kube-system/kube-apiserver-cp-3');
  await expectApiServerAt(lab, NEW_ADDRESS);
  await undo();
  ip('delete');
}

async function expectApiServerAt(lab: Lab, address: string): Promise<void> {
  await lab.eventually(async () =>
    expect(await talosctl(lab, 'cp-3', 'processes')).toContain(`--advertise-address=${address}`),
  );
}

function restoreConfig(lab: Lab, node: string): Promise<string> {
  return talosctl(lab, node, 'apply-config', '--mode=no-reboot', `--file=${node}.yaml`);
}

async function create(lab: Lab, object: object): Promise<Undo> {
  lab.writeFile('fault.json', JSON.stringify(object));
  await kubectl(lab, 'create', '--filename=fault.json');
  return () => kubectl(lab, 'delete', '--filename=fault.json');
}

/** These faults show only when a node pulls an image. */
async function withPull(lab: Lab, undo: Undo): Promise<Undo> {
  const overrides = `--overrides=${JSON.stringify({ spec: { nodeName: 'cp-2' } })}`;
  await kubectl(lab, 'run', 'pull', '--image=busybox', '--image-pull-policy=Always', overrides, '--', 'sleep', '600');
  return async () => [await undo(), await kubectl(lab, 'delete', 'pod/pull', '--force')];
}
