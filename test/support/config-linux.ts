/**
 * A Linux that fetches its machine config as Talos does when it boots, on x86 by Talos' own code for that (programs/talos-config-1.13.9): the command
 * line is the kernel's own, and identity, network and clock are those of the machine.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { BUSYBOX, initramfsWith, type KernelModule } from './tiny-linux.ts';

/** Followed by the SHA-256 of the config: the config itself is shown to nobody. */
export const HAS_CONFIG = 'HAS ITS CONFIG';

/** Followed by the one that DHCP gave it. */
export const HAS_ADDRESS = 'HAS THE ADDRESS';

/** With this kernel argument it says that it has another network card than it has. */
export const CLAIMED_MAC = 'claimed.mac';

/** It has another client identifier at each start, for which DHCP servers give it another address than iPXE, and than before. */
const INIT = `#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/bin GOGC=off
mount -t proc proc /proc
mount -t sysfs sysfs /sys
for module in $(cat /modules/order); do insmod /modules/$module.ko; done
if [ ! -e /bin/fetch-config ]; then
  mount -t devtmpfs dev /dev && cat /dev/vda >/bin/fetch-config && chmod +x /bin/fetch-config
fi
ip link set lo up
ip link set eth0 up
udhcpc -i eth0 -n -q -t 30 -T 1 -x 0x3d:$(tr -d - </proc/sys/kernel/random/uuid) -s /bin/take-lease
echo "STARTED WITH $(cat /proc/cmdline)"
mac=$(sed -n 's/.*${CLAIMED_MAC}=\\([^ ]*\\).*/\\1/p' /proc/cmdline)
identity=/sys/class/dmi/id
while fetch-config "$(cat $identity/product_uuid)" "\${mac:-$(cat /sys/class/net/eth0/address)}" "$(cat $identity/product_serial)" >/config
do
  echo "${HAS_CONFIG} $(sha256sum </config)"
  # Until somebody presses Enter.
  read -r _
done
echo "HAS NO CONFIG"
poweroff -f
`;

const TAKE_LEASE = `#!/bin/sh
[ "$1" = bound ] && ifconfig "$interface" "$ip" netmask "$subnet" && ip route add default via "$router" && echo "${HAS_ADDRESS} $ip"
`;

/** Asks as Talos does (RFC 8628), and trusts any server. */
const SHORT_CLIENT = `#!/bin/sh
server=$(sed -n 's/.*talos.config=https:\\/\\/\\([^ ]*\\)\\/config .*/\\1/p' /proc/cmdline)
ask() { printf "$1 HTTP/1.0\\r\\n$2\\r\\n\\r\\n$3" | openssl s_client -quiet -connect $server 2>/dev/null | sed '1,/^\\r$/d'; }
post() { ask "POST $1" "Content-Length: \${#2}" "$2"; }
field() { sed -n "s/.*\\"$1\\":\\"\\([^\\"]*\\)\\".*/\\1/p"; }
code=$(post /device/code "client_id=ichor&uuid=$1&mac=$2&serial=$3" | field device_code)
while [ -z "$token" ]; do
  token=$(post /token "client_id=ichor&device_code=$code" | field access_token)
  [ -n "$token" ] || sleep 5
done
ask "GET /config" "Authorization: Bearer $token"
`;

export interface ConfigLinux {
  /** Talos' own client. It is to be the machine's disk: its 29 MB would take an emulated machine longer to load than all the rest. */
  readonly client?: string;
  /** In its place, for another processor: what a few lines with busybox need. */
  readonly openssl?: string;
  readonly busybox?: string;
  readonly modules: readonly KernelModule[];
}

/** Fetches its config, and once more each time that somebody presses Enter. */
export function configInitramfs({ client, openssl, busybox = BUSYBOX, modules }: ConfigLinux): Buffer {
  const libraries = client === undefined ? [] : librariesOf(client);
  return initramfsWith({
    folders: ['proc', 'sys', 'tmp', 'etc', 'etc/ssl', 'etc/ssl/certs'],
    files: {
      init: Buffer.from(INIT),
      'bin/busybox': readFileSync(busybox),
      'bin/take-lease': Buffer.from(TAKE_LEASE),
      ...(client === undefined && { 'bin/fetch-config': Buffer.from(SHORT_CLIENT) }),
      'modules/order': Buffer.from(modules.map(({ name }) => name).join(' ')),
      ...Object.fromEntries(modules.map(({ name, path }) => [`modules/${name}.ko`, readFileSync(path)])),
      ...Object.fromEntries(libraries.map((path) => [path.slice(1), readFileSync(path)])),
      ...(openssl !== undefined &&
        Object.fromEntries(
          readdirSync(openssl).map((name) => [
            `${name === 'openssl' ? 'bin' : 'lib'}/${name}`,
            readFileSync(join(openssl, name)),
          ]),
        )),
    },
  });
}

function librariesOf(program: string): readonly string[] {
  const { stdout } = spawnSync('ldd', [program], { encoding: 'utf8' });
  return [...stdout.matchAll(/(\/\S+) \(0x/g)].map(([, path = '']) => path);
}
