/** Talos' requirements for a machine that uses a `nodeID` encryption key (`internal/pkg/encryption/keys/nodeid.go`). */

/** No character may make up more than half of the UUID. Boards that were never given a UUID fail this test. */
export function isUuidFitForKey(uuid: string): boolean {
  const characters = uuid.toLowerCase().split('');
  return (
    uuid !== '' && characters.every((one) => characters.filter((other) => other === one).length <= uuid.length / 2)
  );
}
