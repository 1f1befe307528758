/** Resolves an `image:` key to its installer image. Undefined if the image cannot be planned. */
import { IchorError } from '../../base/errors.ts';
import { planImage } from '../../images/plan-image.ts';
import type { RequestedImage } from '../../spec/import/talhelper/image.ts';
import { isRecord, valueAt } from '../../spec/patch-facts.ts';
import type { SchematicOverlay } from '../../talos/schematic/schematic.ts';

export function plannedInstaller({ talos, platform, image }: RequestedImage): string | undefined {
  const text = (key: string): string | undefined => (typeof image[key] === 'string' ? image[key] : undefined);
  const texts = (key: string): readonly string[] => (Array.isArray(image[key]) ? image[key].map(String) : []);
  const optional = Object.fromEntries(
    ['schematic', 'installer', 'factory'].flatMap((key) =>
      text(key) === undefined ? [] : [[key, text(key)] as const],
    ),
  );

  try {
    const plan = planImage({
      talos,
      platform,
      hardware: [],
      extensions: texts('extensions'),
      kernelArgs: texts('kernelArgs'),
      secureboot: image['secureboot'] === true,
      arch: text('arch') === 'arm64' ? 'arm64' : 'amd64',
      ...optional,
      ...overlayOf(image['overlay']),
    });
    return plan.urls.installer;
  } catch (reason) {
    if (reason instanceof IchorError) return undefined;
    throw reason;
  }
}

function overlayOf(written: unknown): { readonly overlay?: SchematicOverlay } {
  const name = valueAt(written, 'name');
  const image = valueAt(written, 'image');
  if (typeof name !== 'string' || typeof image !== 'string') return {};
  const options = valueAt(written, 'options');
  return { overlay: { name, image, ...(isRecord(options) && { options }) } };
}
