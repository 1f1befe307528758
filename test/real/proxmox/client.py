"""Takes one VM through its life with proxmoxer, and prints what the server did as JSON. Arguments: port, CA file, token."""
import json
import sys

from proxmoxer import ProxmoxAPI, ResourceException
from proxmoxer.tools import Tasks

port, authority, token = sys.argv[1:]
user, rest = token.split("!")
name, secret = rest.split("=")
api = ProxmoxAPI("127.0.0.1", port=int(port), user=user, token_name=name, token_value=secret, verify_ssl=authority)
vm = api.nodes("pve1").qemu(400)


def outcome(call, **parameters):
    try:
        task = call(**parameters)
    except ResourceException as refusal:
        return refusal.content
    return Tasks.blocking_status(api, task, polling_interval=0.02)["exitstatus"] if task else "OK"


def drives():
    config = vm.config.get(current=1)
    return {key: value.split(",")[0] for key, value in config.items() if key.startswith(("scsi", "unused"))}


seen = {}
seen["create"] = outcome(api.nodes("pve1").qemu.post, vmid=400, name="other", cores=2, scsi0="local-lvm:8")
seen["create again"] = outcome(api.nodes("pve1").qemu.post, vmid=400)
seen["new system disk"] = outcome(vm.config.post, scsi0="local-lvm:8"), drives()
seen["delete the old one"] = outcome(vm.config.post, delete="unused0"), drives()
seen["start"] = outcome(vm.status.start.post), vm.status.current.get()["status"]
digest = vm.config.get()["digest"]
seen["cores"] = outcome(vm.config.post, cores=4, digest=digest), int(vm.config.get(current=1)["cores"])
seen["pending"] = [row["key"] for row in vm.pending.get() if "pending" in row]
seen["stale digest"] = outcome(vm.config.post, cores=6, digest="0" * 40)
seen["grow"] = outcome(vm.resize.put, disk="scsi0", size="16G"), "size=16G" in vm.config.get()["scsi0"]
seen["shrink"] = outcome(vm.resize.put, disk="scsi0", size="4G")
seen["delete while it runs"] = outcome(vm.delete)
seen["stop and start"] = outcome(vm.status.stop.post), outcome(vm.status.start.post), int(vm.config.get(current=1)["cores"])
outcome(vm.status.stop.post)
seen["delete when protected"] = outcome(vm.config.post, protection=1), outcome(vm.delete)
seen["delete"] = outcome(vm.config.post, protection=0), outcome(vm.delete), outcome(vm.config.get)
print(json.dumps(seen))
