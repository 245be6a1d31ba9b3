# The life-cycle campaign in 20 shards. Build the image with --build-arg MAIN=./examples/lifecycle.
# A failed shard's log has the command that replays each failure; the other shards go on.
apiVersion: batch/v1
kind: Job
metadata:
  name: synod-lifecycle
spec:
  completionMode: Indexed
  completions: 20 # also in --shard below
  parallelism: 10
  backoffLimitPerIndex: 0 # a seed fails in the same way every time
  podFailurePolicy:
    rules:
      - action: Ignore # an evicted shard runs again
        onPodConditions: [{type: DisruptionTarget}]
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: lifecycle
          image: synod-lifecycle:local
          args: ["--long", "--seeds", "2000", "--parallel", "1", "--shard", "$(SHARD)/20"]
          env:
            - name: SHARD
              valueFrom:
                fieldRef: {fieldPath: "metadata.annotations['batch.kubernetes.io/job-completion-index']"}
          resources:
            requests: {cpu: "1", memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
