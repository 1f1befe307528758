"""Serves fakepve on a free loopback port, prints the port, and ends with its standard input. Arguments: certificate, key, token."""
import asyncio
import sys

from fakepve import FakePve


async def main(certificate, key, token):
    pve = FakePve(host="127.0.0.1", port=0)
    name, secret = token.split("=")
    pve.apitokens[name] = secret
    pve.storages["local"]["content"] += ",import"
    await pve.start(certificate, key)
    print(pve.port, flush=True)
    await asyncio.get_running_loop().run_in_executor(None, sys.stdin.read)
    await pve.stop()


asyncio.run(main(*sys.argv[1:]))
