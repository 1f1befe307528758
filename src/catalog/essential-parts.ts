/** The parts of the control plane that ordinary workloads need. Kubernetes starts without them, and a pod that is created directly still runs. */

const CONTROLLERS =
  /^(deployment|replicaset|daemonset|statefulset|(cron)?job|endpointslice|namespace|garbagecollector|serviceaccount|nodelifecycle|rootca(certpublisher|certificatepublisher)|persistentvolumebinder)(controller)?$/;

/** Takes a name as `--controllers` has it, in its old or its new spelling. */
export function isEssentialController(name: string): boolean {
  return CONTROLLERS.test(name.replaceAll('-', ''));
}

/** What happens without each admission plugin. */
export const ESSENTIAL_PLUGINS: ReadonlyMap<string, string> = new Map([
  ['ServiceAccount', 'new pods get no token for the Kubernetes API'],
  ['DefaultStorageClass', 'a new PVC without a StorageClass stays Pending'],
  ['MutatingAdmissionWebhook', 'no webhook changes new objects'],
  ['ValidatingAdmissionWebhook', 'no webhook checks new objects'],
]);
