/** Help text that several commands share. `docs/reference/commands.md` prints each once, and links to it. */

export const RUN_EXIT_CODES =
  'Exit code 0: done, or nothing to do. 1: invalid input. 2: --dry-run found changes. 3: failed on a node. 4: refused. 5: unreachable or timed out. 130: interrupted.';

export const DOWNTIME_CHECKS =
  'Ichor waits while another control plane is down or another run is disrupting nodes, and refuses if etcd would lose quorum. If the node is the only control plane, pass `--confirm reboot:NODE`, or `stop:NODE` for a shutdown.';

export const POWER_CHECKS =
  'Ichor drains a running node first. It refuses if etcd would lose quorum, or if the power device controls a different machine.';

export const IMPORT_RESULTS =
  'Ichor does not change the original files or contact any node. Anything that it cannot convert is listed on standard error, with the location and the reason. The exit code is 1 if the new file has errors for you to fix.';

export const IMAGES_WITHOUT_FILE =
  'Without a cluster file, Ichor uses the plain amd64 image of the Talos version that `ichor init` writes. For another image, pass arm64, amd64-secureboot or arm64-secureboot instead of a node.';

export const REPLACING_CONTEXTS =
  'Ichor contacts the cluster only before it replaces an existing entry that has a different CA. It keeps a copy of the old file, and never replaces working credentials with broken ones.';

export const TEMPORARY_CREDENTIALS =
  'The credentials are written to a file that only you can read, in memory where possible. The file is removed when the program exits.';
