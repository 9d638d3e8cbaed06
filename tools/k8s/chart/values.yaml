# An image before 0.4 needs its release as the tag, also beside a digest: the chart chooses options by it.
image: localhost/gofish:0.4.0
imagePullSecrets: []

# 3 = the cluster keeps the version of release 0.3, so `helm rollback` works after an update from it.
# Set it along with the new image. 0 = the version rises with the last pod, for good.
holdVersion: 0

# false = a database: each pod has all keys, on its volume.
# true = each pod has a share of the keys, and there may be any number of pods.
# It cannot change after the installation.
spread: false

# With `spread`: 1 = a cache, in memory. 3 or 5 = so many pods have each key on their volumes.
# It cannot change either.
copies: 1

# How a new cache evicts, unless `options` has a maxmemory-policy. It needs release 0.3.
# A cache that was installed without a policy stays so.
cachePolicy: allkeys-hits

# 3 or 5: the pods of a database, or the founders with `spread`. It cannot change either.
size: 3

# The pods with `spread`; at least `size` and `copies`.
# Empty = as many as there are, so `kubectl scale` lasts.
replicas: ""

# When pods with empty volumes start a new database. It needs release 0.4; a cache is always `auto`.
# once = at the installation, by a Job. With `helm template`, change it to `never` afterwards.
# never = only when you run `gofish-cluster form`.
# auto = whenever all founders are empty, also after the loss of their volumes.
form: once

# What clients give with AUTH, and what the nodes prove to each other.
# An empty one is generated at the installation, and kept by upgrades.
password: ""
clusterSecret: ""
# It works as well as `password`, while that is being changed: ../README.md has the steps.
secondPassword: ""
# For port 26379, which `spread` lacks. Empty = none, which is what many Sentinel clients expect.
sentinelPassword: ""
sentinelSecondPassword: ""
# Instead of all five: the name of your own Secret, with the keys `password` and `cluster-secret`,
# and optionally `second-password`, `sentinel-password` and `sentinel-second-password`.
existingSecret: ""
# It is accepted as well as `clusterSecret`, while that is being changed. With an existingSecret, any
# value here makes the pods read its key `cluster-second-secret`.
secondClusterSecret: ""

# TLS for clients, on their usual ports. Traffic between the pods is encrypted without it.
tls:
  secretName: "" # of a Secret with `tls.crt` and `tls.key`, as cert-manager makes it; empty = no TLS
  verifyClients: false # true = clients need a certificate that the Secret's `ca.crt` has signed
  allowPlain: false # true = clients without TLS still get in, while they change over

# Metrics, the console and REST. The metrics need no password.
http:
  port: 8080 # 0 = off

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {} # those by which your Prometheus selects monitors
  endpoint: {} # further fields of its endpoint, such as `interval` or `tlsConfig`

# docs/backup.md has the steps.
backup:
  to: "" # s3://BUCKET/PREFIX, or /backups; empty = no backups
  ofCopy: false # needed with `options.cluster-copied-from`: true says that `to` is not the original's place
  secretName: "" # for S3: of a Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION ...
  roleArn: "" # for S3 without keys: the role that the service account RELEASE-backup may assume
  serviceAccountName: "" # your own account, in place of that one
  audience: "" # of the account's token; sts.amazonaws.com
  env: {} # such as AWS_REGION
  claimName: "" # of your PersistentVolumeClaim, which is mounted at /backups
  schedule: "0 3 * * *"
  archive: false # true = instead of the CronJob, a pod that stores all changes
  keepFor: 7d # empty = for ever
  tlsSecretName: "" # with `tls.verifyClients`: a client's certificate; empty = that of the pods
  args: [] # more options of gofish-backup
  resources:
    requests: {cpu: 100m, memory: 128Mi}

# A new release starts with the data of a backup. It reaches the place as `backup` says.
restore:
  from: "" # like `backup.to`
  time: "" # such as 2026-01-31T23:59:59Z; empty = the latest
  # true = a Job fills the running pods, of any number and kind. It needs release 0.3 or later.
  # false = the first pod starts on the data, which must fit there. Empty `from` again when the pods
  # are ready; with `spread`, only after `gofish-cluster spread`.
  live: false
  withSettings: false # true = also users; without `live`, also CONFIG SET, whose password replaces the chart's
  args: [] # with `live`: more options of gofish-backup

# Any options of docs/options.md. Put "yes", "no" and numbers in quotes.
options:
  cores: "1"
  maxmemory: 768mb # about three quarters of the memory limit; since release 0.4 also 75%

resources:
  requests: {cpu: 250m, memory: 1Gi}
  limits: {memory: 1Gi}

storage:
  size: "" # 8Gi; for a cache, which stores no keys, 1Gi
  className: "" # the default class

# Values that do not fit into maxmemory go to a volume that ends with its pod: docs/disk.md.
# It needs release 0.3, and can change with any upgrade.
cold:
  size: "" # of each pod's volume, such as 200Gi; 90 % of it become cold-size. Empty = none
  className: "" # the default class; local SSDs are best
  emptyDir: false # true = the machine's own disk instead of a claim; request its ephemeral-storage

# true = a pod stays pending rather than share a machine with another one.
separateMachines: false

seccompProfile: {type: RuntimeDefault}
nodeSelector: {}
tolerations: []
