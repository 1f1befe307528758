/** One or two examples for each command, shown in its help and in `docs/reference/commands.md`. A test parses each with the command's flags. */

export type Example = readonly [line: string, purpose: string];

/** Examples by command name. */
export const EXAMPLES: Readonly<Record<string, readonly Example[]>> = {
  init: [
    ['ichor init --discover --subnet 10.0.4.0/24', 'Write a cluster file for the machines waiting in a subnet'],
    [
      'ichor init --name home --subnet 10.0.4.0/24 --workers 2',
      'Write a cluster file for three control planes and two workers',
    ],
  ],
  check: [
    ['ichor check', 'Check cluster.yaml'],
    ['ichor check --strict --live', 'Also fail on warnings, and check each machine'],
  ],
  discover: [
    ['ichor discover --subnet 10.0.4.0/24', 'Scan a subnet, without a cluster file'],
    ['ichor discover --write', 'Write the current DHCP leases into the cluster file'],
  ],
  add: [
    ['ichor add w-3', 'Add the only waiting machine as w-3'],
    ['ichor add', 'List the machines waiting at the boot server'],
    ['ichor add w-3 --address 10.0.4.113 --disk nvme', 'Add a machine with a given address and install disk'],
  ],
  render: [
    ['ichor render --node cp-1 --annotate', 'Show where each value of a config comes from'],
    ['ichor render --to out', 'Write one config per node, with secrets'],
  ],
  plan: [
    ['ichor plan', 'Show what apply would change'],
    ['ichor plan --offline --since origin/main -o markdown', 'Plan a pull request without network access or secrets'],
  ],
  apply: [
    ['ichor apply', 'Show the plan, and apply it after you approve'],
    ['ichor apply --yes --confirm reboot:w-1', 'Apply from a script, and allow w-1 to reboot'],
  ],
  outdated: [
    ['ichor outdated', 'Show what can be upgraded'],
    ['ichor outdated --talosconfig ~/.talos/config', 'Check any Talos cluster for upgrade blockers'],
    ['ichor outdated talos --write --patch', 'Update the cluster file to the newest Talos patch release'],
  ],
  status: [
    ['ichor status', 'Show the nodes and any failing health checks'],
    ['ichor status --watch', 'Keep the view up to date'],
    ['ichor status --talosconfig talosconfig', 'Show a cluster that has no cluster file'],
  ],
  watch: [
    ['ichor watch clusters --listen 127.0.0.1:9750', 'Watch all clusters in a directory'],
    ['ichor watch --talosconfig talosconfig --webhook ntfy=env:NTFY_URL', 'Send alerts for a cluster without a file'],
    ['ichor watch --apply --git https://git.example/ops', 'Apply each commit of a repository'],
  ],
  ui: [
    ['ichor ui', 'Show the cluster in a browser'],
    ['ichor ui clusters --listen 0.0.0.0:9751 --tls-cert tls.crt --tls-key tls.key', 'Share the web view of a fleet'],
  ],
  logs: [
    ['ichor logs cp-1', 'List the logs of a node'],
    ['ichor logs cp-1 etcd --tail 50 --follow', 'Follow the log of etcd'],
  ],
  dmesg: [['ichor dmesg w-1 --tail 100', 'Print the last 100 lines']],
  services: [
    ['ichor services cp-1', 'List all services'],
    ['ichor services cp-1 kubelet', 'Show the history of the kubelet'],
  ],
  events: [['ichor events w-1 --follow', 'Follow a node through an upgrade']],
  reboot: [
    ['ichor reboot w-1', 'Drain and reboot a worker'],
    ['ichor reboot --all', 'Reboot all nodes in turn'],
  ],
  shutdown: [
    ['ichor shutdown w-1', 'Drain and shut down a worker'],
    ['ichor shutdown --all', 'Shut down the whole cluster'],
  ],
  rollback: [['ichor rollback w-1', 'Undo the last Talos upgrade of w-1']],
  reset: [
    ['ichor reset w-1', 'Return a node to maintenance mode'],
    ['ichor reset w-1 /dev/sdb --confirm erase:w-1/sdb', 'Wipe one disk'],
  ],
  remove: [
    ['ichor remove w-2 --edit', 'Remove a node from the cluster and from the file'],
    ['ichor remove cp-3 --confirm forget:cp-3', 'Remove a dead node'],
  ],
  talosctl: [['ichor talosctl cp-1 -- get members', 'List the members that cp-1 has discovered']],
  kubectl: [['ichor kubectl -- get pods -A', 'List all pods']],
  rebuild: [
    ['ichor rebuild --dry-run', 'Show which data a rebuild would erase and keep'],
    ['ichor rebuild --node w-1 --confirm erase:w-1', 'Wipe one machine and rejoin it to the cluster'],
  ],
  destroy: [
    ['ichor destroy --dry-run', 'Show which data would be erased and kept'],
    ['ichor destroy --node w-1 --off --confirm erase:w-1', 'Wipe one machine and power it off'],
  ],
  runbook: [['ichor runbook w-1', 'Print the runbook for w-1']],
  wipe: [['ichor wipe w-1 data --confirm erase:w-1/u-data', 'Erase and recreate the volume data']],
  'backup create': [
    ['ichor backup', 'Back up to the destination in the cluster file'],
    ['ichor backup --to s3://backups/home', 'Back up to a bucket'],
    ['ichor backup --volumes', 'Back up the PVCs now'],
  ],
  'backup list': [['ichor backup list', 'List all backups with their age']],
  'backup verify': [['ichor backup verify backups/home-2026-03-04T05-06-07Z.tar.age', 'Check one backup']],
  'backup prune': [['ichor backup prune --dry-run', 'Show which backups would be deleted']],
  restore: [
    ['ichor restore home.tar.age --rehearse', 'Test the backup without touching the cluster'],
    ['ichor restore --volumes default/notes', 'Restore one PVC'],
  ],
  recover: [['ichor recover --snapshot etcd.snapshot --dry-run', 'Show what a recovery would erase']],
  'power status': [['ichor power status', 'Show the power state of all machines']],
  'power on': [['ichor power on w-1', 'Power w-1 on']],
  'power off': [['ichor power off w-1 --soft', 'Drain w-1, and press its power button']],
  'power cycle': [['ichor power cycle w-1', 'Restart a node that hangs']],
  'power boot': [
    ['ichor power boot w-1 --from usb', 'Boot once from the USB drive'],
    ['ichor power boot w-1 --wipe --confirm erase:w-1', 'Wipe a dead node from the network'],
  ],
  certificates: [['ichor certificates', 'List all expiry dates']],
  rotate: [
    ['ichor rotate talos-ca --dry-run', 'Show what a new Talos CA would interrupt'],
    ['ichor rotate all --confirm interrupt:all', 'Replace every secret after a leak'],
  ],
  'etcd status': [['ichor etcd status', 'Show the leader and each member’s database size']],
  'etcd alarms': [['ichor etcd alarms --clear', 'Make a full etcd accept writes again']],
  'etcd defrag': [['ichor etcd defrag', 'Defragment all members, one at a time']],
  kubeconfig: [
    ['ichor kubeconfig', 'Merge the context into ~/.kube/config'],
    [
      'ichor kubeconfig --group viewers --to ci.kubeconfig --days 7',
      'Write a kubeconfig for an RBAC group, valid for a week',
    ],
  ],
  talosconfig: [
    ['ichor talosconfig', 'Merge the context into ~/.talos/config'],
    ['ichor talosconfig --role os:reader --to reader.talosconfig', 'Write a read-only talosconfig'],
  ],
  explain: [
    ['ichor explain network.vip', 'Explain a key of the cluster file'],
    ['ichor explain no-identity', 'Explain a warning, and how to accept it'],
    ['ichor explain cp-1 machine.install.image', 'Show which layer set a value of a machine config'],
  ],
  'image list': [['ichor image list', 'List the image of every node']],
  'image explain': [
    ['ichor image explain --node w-1', 'Show why each extension is in the image of w-1'],
    ['ichor image explain --node w-1 --imager', 'Print the command that builds its installer'],
  ],
  'image urls': [['ichor image urls --node cp-1', 'Print the installer, ISO and PXE URLs of cp-1']],
  'image schematic': [['ichor image schematic --node w-1', 'Print the schematic of w-1']],
  'image id': [['ichor image id schematic.yaml', 'Compute the id of a schematic']],
  'image submit': [['ichor image submit', 'Submit the schematics of all nodes']],
  'image diff': [['ichor image diff', 'List the nodes whose image differs from the cluster file']],
  'image download': [
    ['ichor image download cp-1 --to talos.iso', 'Download the ISO of cp-1'],
    ['ichor image download arm64 --to talos.iso', 'Download the plain arm64 ISO, without a cluster file'],
  ],
  'image usb': [
    ['ichor image usb', 'List the removable disks'],
    ['ichor image usb cp-1 --device /dev/sdb', 'Write the ISO of cp-1 to a USB drive'],
  ],
  'image bundle create': [['ichor image bundle create --to bundle', 'Collect the images for an air-gapped site']],
  'image bundle verify': [['ichor image bundle verify bundle', 'Verify a bundle after you have copied it']],
  'image bundle serve': [['ichor image bundle serve bundle --listen 10.0.4.2:8080', 'Serve a bundle to the nodes']],
  rehearse: [['ichor rehearse', 'Create the cluster on simulated machines']],
  sim: [['ichor sim --speed 10', 'Start machines for `ichor apply --world world.json`']],
  'import cluster': [['ichor import cluster --talosconfig ./talosconfig', 'Import a running cluster and its secrets']],
  'import talhelper': [['ichor import talhelper --to cluster.yaml', 'Convert the talconfig.yaml in this directory']],
  'import topf': [['ichor import topf --to cluster.yaml', 'Convert the topf.yaml in this directory']],
  'import talosctl': [
    [
      'ichor import talosctl _out --to cluster.yaml --secrets-to secrets.sops.yaml',
      'Convert a directory of machine configs',
    ],
  ],
  'import matchbox': [
    ['ichor import matchbox /var/lib/matchbox --to cluster.yaml', 'Convert the data directory of matchbox'],
  ],
  'import terraform': [
    ['ichor import terraform state.json --to cluster.yaml', 'Convert the output of `terraform show -json`'],
  ],
  'import nodes': [['ichor import nodes nodes.json --to cluster.yaml', 'Convert a list of machines']],
  'import live': [
    ['ichor import live cp-1 machine.sysctls.kernel.panic', 'Keep a setting that was changed manually on the node'],
  ],
  'export configs': [['ichor export configs --to configs', 'Write the machine configs for talosctl']],
  'export netboot': [
    [
      'ichor export netboot --to boot --server http://10.0.4.2:8080 --download',
      'Write iPXE scripts and images for your own HTTP server',
    ],
  ],
  'export reservations': [['ichor export reservations --for dnsmasq', 'Print DHCP reservations for dnsmasq']],
  'export renovate': [['ichor export renovate', 'Print the content of renovate.json']],
  'export workflow': [['ichor export workflow', 'Print the content of .github/workflows/ichor.yml']],
  'export alerts': [['ichor export alerts --for operator', 'Print the rules as a PrometheusRule']],
  'export dashboard': [['ichor export dashboard', 'Print the JSON that Grafana imports']],
  'export balancer': [['ichor export balancer --for nginx', 'Print an nginx config']],
  'export gitops': [['ichor export gitops --to gitops', 'Write the install script and its manifests']],
  'export feature': [
    ['ichor export feature local-path --to local-path', 'Write the manifests of local-path-provisioner'],
  ],
  'export deployment': [
    ['ichor export deployment --image registry.example/ichor:0.9.0 -- .', 'Print manifests for two replicas'],
    ['ichor export deployment --for systemd -- clusters', 'Print a systemd unit that watches a directory'],
  ],
  'export instructions': [
    ['ichor export instructions --to AGENTS.md', 'Write the page for coding agents'],
    ['ichor export instructions --for cursor --to .cursor/rules/talos.mdc', 'Write the page as a Cursor rule'],
  ],
  'serve netboot': [
    ['ichor serve netboot', 'Boot the machines into maintenance mode'],
    ['ichor serve netboot --arm w-1,w-2', 'Also let two nodes fetch their configs and install'],
    ['ichor serve netboot --standalone', 'Serve from another computer, without the age key'],
  ],
  'serve config': [['ichor serve config --listen 10.0.4.2:8443 --arm w-1', 'Serve w-1 its config once']],
  'doctor cluster': [
    ['ichor doctor --report report.json', 'Diagnose the cluster and save a report'],
    ['ichor doctor --talosconfig talosconfig', 'Diagnose a cluster that has no cluster file'],
    ['ichor doctor "etcdserver: no leader"', 'Explain an error message'],
  ],
  'doctor netboot': [
    ['ichor doctor netboot', 'Check DHCP, ports and firewall from the boot server'],
    ['ichor doctor netboot PXE-E53', "Explain a message on a machine's screen"],
  ],
  'drill node': [['ichor drill node w-1', 'Measure how the cluster recovers from the loss of w-1']],
  'drill vip': [['ichor drill vip', 'Measure a failover of the VIP']],
  diff: [['ichor diff staging.yaml production.yaml', 'Compare two clusters']],
  'config generate': [
    ['ichor config generate home https://10.0.4.100:6443 -o _out', 'Write two machine configs and a talosconfig'],
  ],
  'config patch': [['ichor config patch worker.yaml -p @gpu.yaml', 'Print the patched config']],
  'config validate': [['ichor config validate worker.yaml --talos v1.13.9', 'Validate a config for Talos 1.13']],
  'config migrate': [['ichor config migrate patch.yaml --to v1.14 --write', 'Rewrite a patch for Talos 1.14']],
  'secrets generate': [
    ['ichor secrets generate', 'Encrypt for the keys in .sops.yaml'],
    ['ichor secrets generate --plaintext --to secrets.yaml', 'Write unencrypted secrets, for a test cluster'],
  ],
  'secrets import': [['ichor secrets import --from-node 10.0.4.101', 'Read the secrets from a running control plane']],
  'secrets check': [
    ['ichor secrets check secrets.sops.yaml', 'Check a secrets bundle'],
    ['ichor secrets check --staged', 'Find unencrypted secrets in a pre-commit hook'],
  ],
  'secrets encrypt': [['ichor secrets encrypt secrets.yaml', 'Encrypt for the keys in .sops.yaml']],
  'secrets decrypt': [['ichor secrets decrypt secrets.sops.yaml', 'Print the decrypted file']],
  'secrets set': [['ichor secrets set variables.sops.yaml tailscale.authKey < key.txt', 'Set one value from a file']],
  'secrets rotate': [['ichor secrets rotate secrets.sops.yaml', 'Replace the data key of a file']],
  'secrets recipients': [
    ['ichor secrets recipients secrets.sops.yaml', 'Update a file after you have edited .sops.yaml'],
  ],
  'secrets save': [['ichor secrets save', 'Save the Secrets listed under `keep`']],
  completion: [['ichor completion fish > ~/.config/fish/completions/ichor.fish', 'Install completion for fish']],
};
