/** Reference text for the environment variables that Ichor reads, and the local files that it writes by default. */

/** Descriptions by variable name. A test checks that every variable the source reads is listed. */
export const VARIABLES: Readonly<Record<string, string>> = {
  ICHOR_WORLD: 'The world file of a running simulator, as `--world`, which every command accepts.',
  ICHOR_STORE:
    '`kubernetes:NAMESPACE` keeps locks, journals and boot records in [a shared store](../guide/replicas.md). Default: `files`.',
  'ICHOR_STORE_KUBECONFIG, ICHOR_STORE_CONTEXT': "The kubeconfig and context of that store's API server.",
  'KUBERNETES_SERVICE_HOST, KUBERNETES_SERVICE_PORT, ICHOR_STORE_ACCOUNT':
    "The shared store's API server in a pod, and optionally a different directory for the service account's `token` and `ca.crt`. Used if `ICHOR_STORE_KUBECONFIG` is not set.",
  ICHOR_STORE_LEASE:
    'How many seconds a process can be unresponsive before it loses its clusters and locks in the shared store. Default: 75.',
  ICHOR_VOLUME:
    'A persistent directory for `STATE/snapshots/` and `STATE/bundles/`, so that they outlive the pod. Used with a shared store.',
  'CI, GITHUB_ACTIONS, TF_BUILD, JENKINS_URL, TEAMCITY_VERSION, CODEBUILD_BUILD_ID':
    'Set by CI services. Ichor then takes no [daily backup](../guide/backup.md#daily-backups), since it would be lost with the job.',
  ICHOR_WORLD_STORE: 'Replaces `ICHOR_STORE` when the machines are simulated. `ICHOR_STORE` is then ignored.',
  ICHOR_UI_TOKEN:
    'A fixed access token for the web view. Ichor does not print it. By default, Ichor generates a new token at each start.',
  JOURNAL_STREAM:
    'Set by systemd. Under systemd or in a pod, `ichor watch` prints no token, since it would stay in the logs.',
  'SOPS_AGE_KEY, SOPS_AGE_KEY_FILE, SOPS_AGE_KEY_CMD':
    'The age keys that decrypt secrets, as for SOPS. Ichor also reads `sops/age/keys.txt` in your config directory.',
  'GPG_TTY, GNUPGHOME, SOPS_…':
    'Passed to `sops`, which Ichor starts for keys other than plain age keys. Ichor sets `GPG_TTY` if it is missing, and leaves out the variables that specify recipients.',
  'GH_TOKEN, GITHUB_TOKEN, GITHUB_SERVER_URL':
    'A token for api.github.com, which raises the rate limit of `ichor outdated`. `GITHUB_TOKEN` is not used if `GITHUB_SERVER_URL` points to another server.',
  PROXMOX_TOKEN: 'The API token for `ichor import cluster --proxmox`, as `USER@REALM!NAME=SECRET`.',
  KUBECONFIG: 'The file that `ichor kubeconfig` merges into.',
  'TALOSCONFIG, TALOS_HOME': 'The file that `ichor talosconfig` merges into and `ichor import cluster` reads.',
  'HTTPS_PROXY, HTTP_PROXY, NO_PROXY':
    'The proxy for downloads, and for nodes and Proxmox VE where they cannot be reached directly.',
  ICHOR_PROXY: 'An HTTP or SOCKS5 proxy for all connections to nodes and Proxmox VE, or `direct` for none.',
  'AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION, AWS_ENDPOINT_URL, AWS_CA_BUNDLE':
    'Access settings for the backup bucket. Values in `backup.s3` take precedence.',
  AWS_SESSION_TOKEN:
    'Temporary credentials are not supported. If this is set, Ichor refuses to use the access key in the `AWS_` variables.',
  'GIT_SSH_COMMAND, GIT_SSH': 'The SSH command for fetching the GitOps repository, and for `ichor watch --git`.',
  'ICHOR_GIT_USERNAME, ICHOR_GIT_PASSWORD, ICHOR_GIT_PASSWORD_FILE':
    'The HTTPS login of `ichor watch --git`. The file is read again for each fetch.',
  PATH: 'Where Ichor finds `helm`, `git`, `kubectl`, `talosctl`, `ipmitool` and the programs that the cluster file specifies.',
  'XDG_STATE_HOME, XDG_CACHE_HOME, XDG_CONFIG_HOME, XDG_RUNTIME_DIR':
    'Where Ichor keeps [its files](records.md#on-this-computer).',
  'HOME, USERPROFILE, APPDATA': 'Your home and config directories.',
  'NO_COLOR, FORCE_COLOR, TERM': 'Turn colours off or on. `TERM=dumb` also turns off the live view of a run.',
  'LISTEN_FDS, LISTEN_FDNAMES, LISTEN_PID': 'Sockets that systemd passes to `ichor serve netboot`.',
};

/** `STATE` is `$XDG_STATE_HOME/ichor`, and `CACHE` is `$XDG_CACHE_HOME/ichor`. */
export const LOCAL_FILES: Readonly<Record<string, readonly [holds: string, ifDeleted: string]>> = {
  'STATE/CLUSTER/lock': [
    'The process that is changing the cluster from this computer.',
    'Safe when no run is active. Ichor takes over the lock of a dead process.',
  ],
  'STATE/CLUSTER/runs/RUN.ndjson': [
    'The journal of one run, or of a boot server. It has no secrets, and a keyed digest in place of each config value that is not public.',
    'You lose the history, and a boot server forgets its leases and armed nodes.',
  ],
  'STATE/CLUSTER/records/': [
    'The state that `ichor watch` keeps across restarts.',
    '`ichor watch` may send an alert again, or retry a commit that has failed.',
  ],
  'STATE/CLUSTER/pod-probe.json': [
    'A copy of the baseline of the pod test, which Ichor no longer writes. It is read only while the cluster does not answer.',
    'Safe. The cluster has the baseline.',
  ],
  'STATE/CLUSTER/sent-settings.json': [
    'Keyed digests of the settings that this computer has sent.',
    'Safe while the cluster has the ConfigMap `ichor-applied`.',
  ],
  'STATE/CLUSTER/sent-variables.json': [
    'The length and a keyed digest of the values of `variables` that this computer has sent.',
    'Safe once an apply has ended while Kubernetes was up: the ConfigMap `ichor-variables` then has them.',
  ],
  'STATE/CLUSTER/last-backup-place': [
    'The directory or bucket of the last `ichor backup --to`.',
    'Advice to restore may suggest an older backup.',
  ],
  'STATE/CLUSTER/place-with-backups': [
    'The `backup.to` in which this computer has seen backups.',
    'If that directory is missing, Ichor creates it again, provided that its parent exists.',
  ],
  'STATE/unused-bundles/': [
    'Marks each secrets bundle that this computer has generated and not yet seen in use, by a digest of its cluster id.',
    'The first bring-up asks for a consent if `backup.to` cannot be listed and the bundle is older than a day.',
  ],
  'STATE/CLUSTER/new-cluster': [
    'Marks that a run has begun to create the cluster, so that the run which finishes it suggests `ichor kubeconfig`.',
    'Safe.',
  ],
  'STATE/CLUSTER/volume-restores': [
    'The PVCs that a run of Ichor 0.9.0 was to restore. The next `apply` reports them, restores none, and empties the note.',
    'Safe. `ichor status` reports a PVC that has lost its files.',
  ],
  'STATE/CLUSTER/volume-snapshots': [
    'The names, times and sizes of the backups of PVCs that were read from the bucket.',
    'They are read again.',
  ],
  'STATE/CLUSTER/etcd-ended': [
    'Marks that a restore has begun, with its file, or that the cluster was destroyed and has not come up since.',
    'The bring-up after a destroy may ask for a consent. An unfinished restore is still known by its mark on a node, once it has wiped or installed one.',
  ],
  'STATE/CLUSTER/rebuild-wipes': [
    'The nodes that `ichor rebuild --node` has wiped, and that have not come back yet.',
    'Safe unless such a rebuild is still in progress or was interrupted.',
  ],
  'STATE/CLUSTER/rebuild-ending': [
    'Marks that a rebuild started from this computer has reached its last steps.',
    'Safe unless a rebuild is still in progress or was interrupted.',
  ],
  'STATE/_git/': [
    'The clone that `ichor watch --git` follows, and the files of the commits in use.',
    'Safe when no watch runs. Ichor fetches it again.',
  ],
  'STATE/bundles/CLUSTER/': [
    'An encrypted copy of the secrets bundle from each `ichor rotate`. Copy it over the bundle to use it.',
    'Safe once the current bundle is committed and pushed.',
  ],
  'STATE/snapshots/CLUSTER/': [
    'The backups that Ichor takes before upgrades, restores, recoveries and wipes, and the daily backups of a cluster without backup settings (`etcd-TIME-daily.tar.age`). An encrypted backup from before an upgrade is copied to `backup.to`. All other backups go here unless `backup.to` is set. Backups are encrypted if the secrets bundle is encrypted or `backup.recipients` is set.',
    'You lose these backups, which may be the only copy.',
  ],
  'CACHE/images/': ['Downloaded ISOs, kernels and other boot assets.', 'Ichor downloads them again.'],
  'CACHE/releases.json': [
    'The versions that `ichor outdated` last found.',
    'When offline, Ichor falls back to its built-in version list.',
  ],
  'CACHE/code/': ['Compiled code, for a faster start.', 'Ichor compiles it again.'],
  '$XDG_RUNTIME_DIR, /dev/shm or the temporary directory': [
    '15-minute credentials, while `ichor kubectl` or `ichor talosctl` runs, and the decrypted database of `ichor restore --rehearse`.',
    'Ichor deletes them when the program ends, or at the next run if it was killed.',
  ],
  'the temporary directory': [
    'Charts, Git clones and rehearsals, while a command needs them.',
    'Ichor deletes them when the command ends.',
  ],
  '~/.kube/config, ~/.talos/config': [
    'The admin context that `ichor kubeconfig` or `ichor talosconfig` merges in.',
    'Run that command again.',
  ],
  'secrets.sops.yaml, beside the cluster file': [
    "The cluster's CAs, keys and tokens.",
    'You lose access to the cluster, unless you have a copy or a valid talosconfig for `ichor secrets import`.',
  ],
  'kept.sops.yaml, beside the cluster file': [
    'The Kubernetes Secrets under `keep`.',
    'Run `ichor secrets save` while the cluster is up.',
  ],
};
