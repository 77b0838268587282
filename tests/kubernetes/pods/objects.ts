/** The parts of Kubernetes' objects that are read here, and the check that a Pod has no others. */
export type Strings = Readonly<Record<string, string>>;

export interface ApiObject {
  metadata: {
    name: string;
    namespace?: string;
    uid: string;
    labels?: Strings;
    annotations?: Strings;
    deletionGracePeriodSeconds?: number;
  };
}

export interface Pod extends ApiObject {
  spec: {
    nodeName?: string;
    hostname?: string;
    subdomain?: string;
    serviceAccountName: string;
    enableServiceLinks: boolean;
    restartPolicy: "Always" | "OnFailure" | "Never";
    terminationGracePeriodSeconds: number;
    securityContext: SecurityContext & { fsGroup?: number; fsGroupChangePolicy?: string };
    initContainers?: ContainerSpec[];
    containers: ContainerSpec[];
    volumes?: Volume[];
  };
  status: { phase: string; podIP?: string };
}

interface SecurityContext {
  runAsUser?: number;
  runAsGroup?: number;
  runAsNonRoot?: boolean;
  readOnlyRootFilesystem?: boolean;
  allowPrivilegeEscalation?: boolean;
  capabilities?: { add?: string[]; drop?: string[] };
  seccompProfile?: { type: string };
}

export interface ContainerSpec {
  name: string;
  image: string;
  command?: string[];
  args?: string[];
  workingDir?: string;
  env?: { name: string; value?: string; valueFrom?: ValueSource }[];
  ports?: { name?: string; containerPort: number; hostPort?: number; protocol: string }[];
  resources: Record<string, Strings>;
  securityContext?: SecurityContext;
  volumeMounts?: { name: string; mountPath: string; subPath?: string; readOnly?: boolean }[];
  startupProbe?: Probe;
  readinessProbe?: Probe;
  livenessProbe?: Probe;
  lifecycle?: { preStop?: Action };
}

export interface ValueSource {
  fieldRef?: { fieldPath: string };
  resourceFieldRef?: { resource: string; divisor: string };
  secretKeyRef?: { name: string; key: string; optional?: boolean };
  configMapKeyRef?: { name: string; key: string; optional?: boolean };
}

export interface Action {
  exec?: { command: string[] };
  httpGet?: { scheme: string; port: number | string; path: string };
  sleep?: { seconds: number };
}

export interface Probe
  extends Action,
    Record<"periodSeconds" | "timeoutSeconds" | "successThreshold" | "failureThreshold", number> {
  initialDelaySeconds?: number;
}

export interface KeySelection {
  name?: string;
  secretName?: string;
  optional?: boolean;
  defaultMode?: number;
  items?: { key: string; path: string; mode?: number }[];
}

export interface Projection {
  secret?: KeySelection;
  configMap?: KeySelection;
  downwardAPI?: { defaultMode?: number; items: { path: string; mode?: number; fieldRef: { fieldPath: string } }[] };
  serviceAccountToken?: { path: string; audience?: string; expirationSeconds: number };
}

export interface Volume extends Projection {
  name: string;
  emptyDir?: object;
  persistentVolumeClaim?: { claimName: string; readOnly?: boolean };
  projected?: { defaultMode: number; sources: Projection[] };
}

export interface Selector {
  matchLabels?: Strings;
  matchExpressions?: unknown;
}

export interface Peer {
  podSelector?: Selector;
  namespaceSelector?: Selector;
  ipBlock?: { cidr: string; except?: string[] };
}

/** The objects that are watched, by the name of their resource. */
export interface Resources {
  pods: Pod;
  namespaces: ApiObject;
  networkpolicies: ApiObject & {
    spec: {
      podSelector: Selector;
      policyTypes: string[];
      ingress?: { from?: Peer[]; ports?: { port: number; protocol: string }[] }[];
    };
  };
  secrets: ApiObject & { data?: Strings };
  configmaps: ApiObject & { data?: Strings; binaryData?: Strings };
  persistentvolumeclaims: ApiObject & {
    spec: { storageClassName?: string; volumeName?: string; accessModes: string[]; resources: { requests: Strings } };
  };
  persistentvolumes: ApiObject & { spec: { persistentVolumeReclaimPolicy: string }; status: { phase: string } };
  services: ApiObject & {
    spec: { clusterIP?: string; internalTrafficPolicy?: string; ports: { name?: string; port: number; protocol: string }[] };
  };
  endpointslices: ApiObject & {
    ports: { name: string; port: number }[] | null;
    endpoints: { addresses: string[]; nodeName?: string; conditions: { ready?: boolean } }[] | null;
  };
}

const container = `name image imagePullPolicy command args workingDir env ports resources securityContext volumeMounts
  startupProbe readinessProbe livenessProbe lifecycle terminationMessagePath terminationMessagePolicy`;
const probe = "exec httpGet initialDelaySeconds periodSeconds timeoutSeconds successThreshold failureThreshold";

/** The fields that each field may contain. "name=value" allows only that value. */
const implemented: Strings = {
  // The control plane implements the fields from `affinity` on.
  spec: `nodeName hostname subdomain enableServiceLinks restartPolicy terminationGracePeriodSeconds securityContext
    initContainers containers volumes dnsPolicy=ClusterFirst serviceAccountName
    affinity nodeSelector tolerations topologySpreadConstraints schedulerName priority priorityClassName preemptionPolicy
    serviceAccount automountServiceAccountToken`,
  containers: container,
  initContainers: container,
  securityContext: `runAsUser runAsGroup runAsNonRoot fsGroup fsGroupChangePolicy readOnlyRootFilesystem
    allowPrivilegeEscalation capabilities seccompProfile privileged=false`,
  seccompProfile: "type",
  env: "name value valueFrom",
  valueFrom: "fieldRef resourceFieldRef secretKeyRef configMapKeyRef",
  resourceFieldRef: "resource divisor",
  ports: "name containerPort hostPort protocol",
  resources: "requests limits",
  limits: "memory cpu",
  volumeMounts: "name mountPath subPath readOnly",
  startupProbe: probe,
  readinessProbe: probe,
  livenessProbe: probe,
  lifecycle: "preStop",
  preStop: "exec httpGet sleep",
  httpGet: "scheme port path",
  volumes: "name emptyDir persistentVolumeClaim secret configMap downwardAPI projected",
  // Every emptyDir is a plain folder. These two fields are accepted, but have no effect.
  emptyDir: "medium sizeLimit",
  persistentVolumeClaim: "claimName readOnly",
  projected: "defaultMode sources",
  sources: "secret configMap downwardAPI serviceAccountToken",
  downwardAPI: "defaultMode items",
  items: "path mode fieldRef",
};

/** Throws if the spec of a Pod has a field that would be ignored. `path` ends with ".spec". */
export function assertImplemented(value: object, path: string): void {
  const allowed = implemented[path.slice(path.lastIndexOf(".") + 1)]?.split(/\s+/);
  if (allowed === undefined) return;
  for (const [name, inner] of [value].flat().flatMap((item) => Object.entries(item))) {
    if (!allowed.includes(name) && !allowed.includes(`${name}=${inner}`))
      throw new Error(`${path}.${name} is not implemented; add it to tests/kubernetes/pods`);
    assertImplemented(inner, `${path}.${name}`);
  }
}

const units: Record<string, number> = { m: 1e-3, "": 1, k: 1e3, M: 1e6, G: 1e9, Ki: 2 ** 10, Mi: 2 ** 20, Gi: 2 ** 30 };

/** "512Mi" is a number of bytes, and "500m" is 0.5. */
export function parseQuantity(quantity: string): number {
  const unit = units[quantity.replace(/^[\d.]+/, "")];
  if (unit === undefined) throw new Error(`the unit of ${quantity} is not implemented`);
  return Number.parseFloat(quantity) * unit;
}
