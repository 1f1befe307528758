/** A BMC's virtual media. Vendors differ in the drive's location and the insert parameters, so the variants are tried, the most common first. */
import { fieldsOf, listField, textField, type Fields } from '../../base/record.ts';
import type { Clock } from '../../base/system.ts';
import { pollUntilTrue, COMMAND_TIMEOUT_MS } from './device.ts';
import { isAccepted, linkOf, type RedfishClient, type Resource } from './redfish-client.ts';
import type { HttpReply } from './transport.ts';

export interface VirtualMediaContext {
  readonly client: RedfishClient;
  readonly clock: Clock;
  readonly system: Resource;
  readonly signal: AbortSignal;
}

/** Ejects any current image first, because iDRAC keeps reporting an image for a while after it is gone. */
export async function insertMedia(context: VirtualMediaContext, url: string): Promise<void> {
  const { client, signal } = context;
  const drive = await eject(context, await findDrive(context));
  const action = actionOf(drive, 'InsertMedia');
  const protocol = { TransferProtocolType: url.startsWith('https') ? 'HTTPS' : 'HTTP' };
  const optionalFields: Readonly<Record<string, Fields>> = {
    TransferProtocolType: protocol,
    TransferMethod: { TransferMethod: 'Stream' },
    UserName: { UserName: 'none', Password: 'none' },
  };

  // Supermicro rejects `Inserted` and `WriteProtected` in the insert action. Lenovo has no insert action, and needs both fields in a PATCH.
  const send = async (body: Fields): Promise<HttpReply> => {
    const reply = await (action === undefined
      ? client.patch(drive, { ...body, ...protocol, Inserted: true, WriteProtected: true }, signal)
      : client.post(action, body, signal));
    const requiredField = Object.keys(optionalFields).find((name) => !(name in body) && reply.body.includes(name));

    return isAccepted(reply) || requiredField === undefined
      ? reply
      : send({ ...body, ...optionalFields[requiredField] });
  };
  const reply = await send({ Image: url });
  if (!isAccepted(reply)) throw client.refusal('to insert the image', reply);

  await awaitDrive(context, drive, true);
}

export async function ejectMedia(context: VirtualMediaContext): Promise<void> {
  await eject(context, await findDrive(context));
}

/** Resolves with the drive as it is afterwards. */
async function eject(context: VirtualMediaContext, drive: Resource): Promise<Resource> {
  const { client, signal } = context;
  if (drive.fields['Inserted'] !== true) return drive;

  const action = actionOf(drive, 'EjectMedia');
  // Ignore the response: iLO reports an error but still ejects.
  await (action === undefined
    ? client.patch(drive, { Image: null, Inserted: false }, signal)
    : client.post(action, {}, signal));

  return awaitDrive(context, drive, false);
}

async function awaitDrive(
  { client, clock, signal }: VirtualMediaContext,
  drive: Resource,
  isInserted: boolean,
): Promise<Resource> {
  let now = drive;
  const hasTakenEffect = async (): Promise<boolean> => {
    now = await client.get(drive.path, signal);
    return (now.fields['Inserted'] === true) === isInserted;
  };
  if (await pollUntilTrue(clock, COMMAND_TIMEOUT_MS, signal, hasTakenEffect)) return now;

  throw client.error(
    'failed',
    isInserted ? 'its virtual drive stays empty' : 'its virtual drive does not eject the image',
    'The BMC fetches the image itself, so it needs a route to the server. Many BMCs also require plain HTTP with range requests.',
  );
}

async function findDrive({ client, system, signal }: VirtualMediaContext): Promise<Resource> {
  const managers = listField(fieldsOf(system.fields['Links']), 'ManagedBy').flatMap((link) => linkOf(link) ?? []);
  for (const path of [system.path, ...managers]) {
    const { fields } = path === system.path ? system : await client.get(path, signal);
    const drives = (await client.members(linkOf(fields['VirtualMedia']), signal)).filter(
      // Skip Lenovo's RDOC virtual drives, which accept only uploaded images.
      (drive) =>
        listField(drive.fields, 'MediaTypes').some((type) => type === 'CD' || type === 'DVD') &&
        !drive.path.includes('RDOC'),
    );
    const drive = drives.find((one) => actionOf(one, 'InsertMedia') !== undefined) ?? drives[0];
    if (drive !== undefined) return drive;
  }

  throw client.error(
    'unsupported',
    'it has no virtual CD drive',
    'Virtual media needs a licence on iLO, iDRAC and Supermicro.',
  );
}

function actionOf({ fields }: Resource, name: string): string | undefined {
  return textField(fieldsOf(fieldsOf(fields['Actions'])[`#VirtualMedia.${name}`]), 'target');
}
