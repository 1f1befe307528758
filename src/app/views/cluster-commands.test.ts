import { expect, test } from 'vitest';
import { withClusterNamed, commandFor, withoutCommands, withWorldNamed } from './cluster-commands.ts';
import { RULES } from '../../health/rules/all.ts';

test.each([
  ['Run `ichor apply`.', undefined, 'Run `ichor apply`.'],
  ['Run `ichor apply`.', 'my lab.yaml', "Run `ichor apply -f 'my lab.yaml'`."],
  ['`ichor reboot w-1 --confirm reboot:w-1`', 'b.yaml', '`ichor reboot w-1 --confirm reboot:w-1 -f b.yaml`'],
  ['`kubectl uncordon w-1`', undefined, '`ichor kubectl -- uncordon w-1`'],
  ['`kubectl apply -f a.yaml | less`', 'b.yaml', '`ichor kubectl -f b.yaml -- apply -f a.yaml | less`'],
  ['`ichor render > all.txt`', 'b.yaml', '`ichor render -f b.yaml > all.txt`'],
  [
    'first:\n    ichor talosctl a -- copy /x - > x.gz',
    'b.yaml',
    'first:\n    ichor talosctl a -f b.yaml -- copy /x - > x.gz',
  ],
  ['`ichor apply` (process 7 on a): `ichor plan`', 'b.yaml', '`ichor apply` (process 7 on a): `ichor plan -f b.yaml`'],
  ['`kubectl logs` fails', 'b.yaml', '`kubectl logs` fails'],
  ['`kubectl --server https://a:6443 get nodes`', 'b.yaml', '`kubectl --server https://a:6443 get nodes`'],
  ['`ichor plan b.yaml`, `ichor doctor --file b.yaml`', 'b.yaml', '`ichor plan b.yaml`, `ichor doctor --file b.yaml`'],
  ['`ichor secrets set FILE KEY`', 'b.yaml', '`ichor secrets set FILE KEY`'],
])('%j with the file %s is %j, also the second time', (text, file, named) => {
  expect(withClusterNamed(text, file)).toBe(named);
  expect(withClusterNamed(named, file)).toBe(named);
});

test.each([
  ['Run `ichor apply`.', 'Run `ichor apply --world w.json`.'],
  [
    'Next: ichor talosconfig && ichor kubeconfig',
    'Next: ichor talosconfig --world w.json && ichor kubeconfig --world w.json',
  ],
  ['`ichor kubectl -- get pods`', '`ichor kubectl --world w.json -- get pods`'],
  ['first:\n    ichor render > all.txt', 'first:\n    ichor render --world w.json > all.txt'],
  ['`ichor help all`, `ichor sim`, `kubectl logs`', '`ichor help all`, `ichor sim`, `kubectl logs`'],
])('%j in a simulation is %j, also the second time', (text, named) => {
  expect(withWorldNamed(text, 'w.json')).toBe(named);
  expect(withWorldNamed(named, 'w.json')).toBe(named);
});

test('no rule prints a command that depends on a current context, except for a node without a config', () => {
  const commands = RULES.flatMap(({ remedy }) => remedy).flatMap((part) =>
    typeof part === 'object' ? [part.argv] : [],
  );

  const unbound = commands.filter((argv) => {
    const line = commandFor(argv.join(' '), 'b.yaml');
    return !line.startsWith('ichor ') && !argv.includes('--insecure');
  });

  expect(unbound).toEqual([]);
});

test('`ichor watch` gets the cluster file as its argument', () => {
  expect(commandFor('ichor watch', 'lab.yaml')).toBe('ichor watch lab.yaml');
});

test('advice for a rehearsal keeps only its sentences without a command', () => {
  expect(withoutCommands('Check the cable. `ichor doctor` says more. Then wait.')).toBe('Check the cable. Then wait.');
});
