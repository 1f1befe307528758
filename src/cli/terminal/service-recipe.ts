/** Generates systemd units and container commands that run the boot server or `ichor watch` as a service. Does no I/O. */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { WIND_DOWN_SECONDS } from '../../app/watch/wind-down-time.ts';

export interface ServiceRecipe {
  readonly cluster: string;
  /** The command line: Node.js, the script and its arguments. */
  readonly command: readonly string[];
  readonly folder: string;
  readonly user: string;
  readonly home: string;
}

export interface UnitRecipe extends ServiceRecipe {
  /** The name of the interface on the machines' network. */
  readonly device: string;
  readonly address: string;
  readonly httpPort: number;
}

export const RECIPES = ['systemd', 'container'] as const;

/** Returns a shell script that installs the units. systemd opens the ports, so the server needs no privileges. */
export function renderUnits(recipe: UnitRecipe): string {
  const { cluster, command, folder, user, home, device } = recipe;
  for (const text of [cluster, ...command, folder, user, home, device]) refuseLineBreak(text);
  const files = {
    'ichor-netboot-dhcp.socket': dhcpSocket(recipe),
    'ichor-netboot.socket': otherSockets(recipe),
    'ichor-netboot.service': service(recipe),
  };

  return [
    '# Writes three units of systemd and starts them: read it, then pipe it into `sudo sh`.',
    'set -e',
    ...Object.entries(files).map(
      ([name, content]) => `cat > /etc/systemd/system/${name} <<'END_OF_UNIT'\n${content}\nEND_OF_UNIT`,
    ),
    'systemctl daemon-reload',
    `systemctl enable --now ${Object.keys(files).join(' ')}`,
  ].join('\n');
}

/** Rejects text that would break a unit file: `WorkingDirectory=` and `User=` have no escapes, and a trailing backslash continues the line. */
function refuseLineBreak(text: string): void {
  if (!/\p{Cc}|\\$/u.test(text)) return;
  throw new IchorError(
    'invalid-input',
    `${JSON.stringify(text)} cannot be written into a systemd unit: it has a control character, or ends in a backslash`,
    { hint: 'Change that name or path, or run the command from another directory.' },
  );
}

/** The DHCP socket is bound to the device, because its broadcast replies must go out on the machines' network. */
function dhcpSocket({ cluster, device }: UnitRecipe): string {
  return `[Unit]
Description=DHCP port of the boot server of ${escapeSpecifiers(cluster)}

[Socket]
ListenDatagram=0.0.0.0:67
BindToDevice=${escapeSpecifiers(device)}
Broadcast=yes
FileDescriptorName=dhcp
Service=ichor-netboot.service

[Install]
WantedBy=sockets.target`;
}

function otherSockets({ cluster, address, httpPort }: UnitRecipe): string {
  return `[Unit]
Description=Ports of the boot server of ${escapeSpecifiers(cluster)}

[Socket]
ListenDatagram=${address}:4011
ListenDatagram=${address}:69
ListenStream=${address}:${httpPort}
FreeBind=yes
Service=ichor-netboot.service

[Install]
WantedBy=sockets.target`;
}

function service({ cluster, command, folder, user, home }: ServiceRecipe): string {
  return `[Unit]
Description=Boot server of ${escapeSpecifiers(cluster)}
Requires=ichor-netboot-dhcp.socket ichor-netboot.socket
Wants=network-online.target time-sync.target
After=network-online.target time-sync.target

[Service]
User=${user}
Environment=${quoteForSystemd(`HOME=${home}`)}
WorkingDirectory=${escapeSpecifiers(folder)}
ExecStart=${command.map(quoteForSystemd).join(' ')}
Sockets=ichor-netboot-dhcp.socket ichor-netboot.socket
CapabilityBoundingSet=
NoNewPrivileges=yes
Restart=on-failure
RestartSec=5

[Install]
WantedBy=multi-user.target`;
}

export interface WatchUnitOptions extends Pick<ServiceRecipe, 'command' | 'folder' | 'user'> {
  /** `NAME=value` */
  readonly variables: readonly string[];
}

/** Renders the systemd unit for `ichor watch`. The home directory stays writable, because it holds the locks shared with the user's commands. */
export function renderWatchUnit({ command, folder, user, variables }: WatchUnitOptions): string {
  for (const text of [...command, folder, user, ...variables]) refuseLineBreak(text);
  const quoted = (text: string): string => `"${escapeSpecifiers(text).replaceAll(/["\\]/g, String.raw`\$&`)}"`;

  return `# Save as /etc/systemd/system/ichor-watch.service, then: systemctl enable --now ichor-watch
# Secrets, such as ${command.some((word) => word.startsWith('--talosconfig')) ? 'the URL of a webhook' : 'SOPS_AGE_KEY'}, go into /etc/ichor/watch.env, with mode 0600.
[Unit]
Description=Ichor watches Talos clusters
Wants=network-online.target time-sync.target
After=network-online.target time-sync.target

[Service]
User=${user}
${variables.map((variable) => `Environment=${quoted(variable)}`).join('\n')}
EnvironmentFile=-/etc/ichor/watch.env
WorkingDirectory=${escapeSpecifiers(folder)}
ExecStart=${command.map(quoteForSystemd).join(' ')}
Restart=always
RestartSec=10
# A run that is stopped puts back what it has changed for a while.
KillMode=mixed
TimeoutStopSec=${WIND_DOWN_SECONDS}
UMask=0077
CapabilityBoundingSet=
NoNewPrivileges=yes
PrivateDevices=yes
ProtectSystem=full
ProtectControlGroups=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
RestrictNamespaces=yes
RestrictSUIDSGID=yes
LockPersonality=yes

[Install]
WantedBy=multi-user.target`;
}

/** Escapes `%`, which starts a systemd specifier. */
function escapeSpecifiers(text: string): string {
  return text.replaceAll('%', '%%');
}

/** Quotes a word for systemd, which interprets C-style escapes, `%` specifiers and `$` variables. */
function quoteForSystemd(text: string): string {
  const plain = text.replaceAll('%', '%%').replaceAll('$', '$$$$');
  return /^[\w@%+=:,./$-]+$/.test(plain) ? plain : `"${plain.replaceAll(/["\\]/g, String.raw`\$&`)}"`;
}

export interface ContainerRecipe extends ServiceRecipe {
  readonly uid: number;
  readonly gid: number;
  /** The user's age key, if it is in a file. */
  readonly ageKeyFile: string | undefined;
  /** The host's files and folders that the server hands out. The container's image has no iPXE. */
  readonly served?: readonly string[];
}

/**
 * The container uses the host's paths, and the host's network to receive broadcasts. The server runs as the user, who owns the private
 * files. `docker run --user` would drop the capability for ports 67 and 69, so setpriv changes the user and keeps just that capability.
 */
export function renderContainer({ command, folder, home, uid, gid, ageKeyFile, served = [] }: ContainerRecipe): string {
  // A single executable's command line has no script path before `serve`.
  const isSingle = command[1] === 'serve';
  const [program = '', ...words] = command.slice(isSingle ? 0 : 1);
  const readOnly = [isSingle ? program : program.replace(/\/(?:bin|dist)\/.*$/, ''), ageKeyFile ?? [], served].flat();
  const kept = [`${home}/.cache/ichor`, `${home}/.local/state/ichor`];
  const mounts = [
    ...readOnly.map((path) => `${path}:${path}:ro`),
    ...[folder, ...kept].map((path) => `${path}:${path}`),
  ];

  return [
    // Docker would create missing folders with root as their owner.
    `mkdir -p -m 700 ${kept.map(shellWord).join(' ')} &&`,
    'docker run --detach --name ichor-netboot --restart unless-stopped',
    '--network host --cap-drop ALL --cap-add NET_BIND_SERVICE --cap-add SETUID --cap-add SETGID',
    ...mounts.map((mount) => `--volume ${shellWord(mount)}`),
    ...(ageKeyFile === undefined ? [] : [`--env ${shellWord(`SOPS_AGE_KEY_FILE=${ageKeyFile}`)}`]),
    `--env ${shellWord(`HOME=${home}`)} --workdir ${shellWord(folder)}`,
    `node:26 setpriv --reuid ${uid} --regid ${gid} --clear-groups --no-new-privs`,
    '--inh-caps +net_bind_service --ambient-caps +net_bind_service',
    `${isSingle ? '' : 'node '}${[program, ...words].map(shellWord).join(' ')}`,
  ].join(' \\\n  ');
}
