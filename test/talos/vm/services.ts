/** A process in the cluster's network with what only the virtual machine needs: an Image Factory whose images boot, a time server and a switch. */
import { createSocket } from 'node:dgram';
import { readFileSync } from 'node:fs';
import { serve } from '@hono/node-server';
import { Hono } from 'hono';
import { wallClock } from '../../../src/base/system.ts';
import { createSimFactory } from '../../../src/sim/factory/factory.ts';
import { readRecord } from '../cluster/folder.ts';
import { SITE } from '../cluster/site.ts';
import { ALL_TALOS, parseTalosVersion } from '../cluster/versions.ts';
import { bootFiles } from './boot-files.ts';
import { publishInstaller } from './images.ts';
import { serveSwitch } from './switch.ts';

const SECONDS_FROM_1900_TO_1970 = 2_208_988_800n;

/** The simulated factory keeps the schematics and refuses what it does not know. */
function serveFactory(): void {
  const factory = createSimFactory({ clock: wallClock, versions: ALL_TALOS.map((talos) => `v${talos}`) });
  const app = new Hono();

  // Ichor asks for the manifest before a node pulls it through its mirror.
  app.get('/v2/:repository/:id/manifests/:talos', async ({ req }, next) => {
    const schematic = factory.schematic(req.param('id'));
    const firmware = readRecord()?.vm.firmware ?? 'uefi';
    if (schematic !== undefined)
      await publishInstaller(req.param('repository'), parseTalosVersion(req.param('talos')), schematic, firmware);
    return next();
  });
  app.get('/image/:id/:talos/:file', async ({ req }, next) => {
    const schematic = factory.schematic(req.param('id'));
    const kind = (['kernel', 'initramfs', 'cmdline', 'uki'] as const).find((name) => req.param('file').includes(name));
    if (schematic === undefined || kind === undefined) return next();
    const files = await bootFiles(parseTalosVersion(req.param('talos')), schematic);
    return new Response(new Uint8Array(readFileSync(files[kind])));
  });
  app.all('*', ({ req }) => factory.app.fetch(req.raw));
  const { hostname, port } = new URL(SITE.factory);
  serve({ fetch: app.fetch, hostname, port: Number(port) }, () => process.stdout.write('listening\n'));
}

/** SNTP (RFC 4330) with this computer's time. */
function serveTime(): void {
  const socket = createSocket('udp4', (request, { address, port }) => {
    if (request.length < 48) return;

    const answer = Buffer.alloc(48);
    // Version 4 and server mode; stratum 1; the poll interval; a precision of a millisecond.
    answer.set([0x24, 1, 6, 0xf6]);
    request.copy(answer, 24, 40, 48);
    const now = BigInt.asUintN(64, (SECONDS_FROM_1900_TO_1970 << 32n) + (BigInt(Date.now()) << 32n) / 1000n);
    for (const offset of [16, 32, 40]) answer.writeBigUInt64BE(now, offset);
    socket.send(answer, port, address);
  });
  socket.bind(123, SITE.gateway);
}

serveTime();
serveSwitch();
serveFactory();
