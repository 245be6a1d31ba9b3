# Prometheus alert rules for one network, scraped under the job name "synod".
#
# Each runbook_url is a path in Synod's repository. To get links that open from a notification,
# put the address of your copy in front of them:
#
#   sed 's|"docs/|"https://git.example/synod/blob/main/docs/|' alerts.yaml
groups:
  - name: synod
    rules:
      - alert: SynodNodeDown
        expr: up{job="synod"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          runbook_url: "docs/operations.md#a-node-is-down"
      - alert: SynodChainStalled
        expr: synod_stalled == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The chain has stopped on {{ $labels.instance }}. GET /ready gives the reason."
          runbook_url: "docs/operations.md#the-chain-has-stalled"
      - alert: SynodValidatorAbsent
        expr: max by (job, validator) (synod_validator_absent) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Validator {{ $labels.validator }} takes no part in consensus. GET /conditions gives the weight that may still fail."
          runbook_url: "docs/operations.md#a-validator-is-absent-or-jailed"
      # A chain of up to three validators that could never spare this one is so by design. One that
      # has shrunk to three, as after a jailing, alerts for a day.
      - alert: SynodValidatorIndispensable
        expr: >-
          synod_own_weight > synod_spare_weight and synod_ready == 1
          unless (max_over_time(synod_consensus_validators[1d]) <= 3 and synod_own_weight > max_over_time(synod_spare_weight[1d]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The chain stalls if {{ $labels.instance }} stops. Bring absent or jailed validators back, or spread the stake."
          runbook_url: "docs/operations.md#the-chain-cannot-spare-a-validator"
      - alert: SynodNodeIsolated
        expr: synod_health{condition="no_peers"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no peer. See GET /peers."
          runbook_url: "docs/operations.md#a-node-cannot-reach-its-peers"
      - alert: SynodNodeNeedsRepair
        expr: synod_health{condition!~"starting|syncing|behind|no_quorum|no_peers"} == 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.condition }}. GET /conditions gives cause and remedy."
          runbook_url: "docs/operations.md#health"
      - alert: SynodUpgradeNeeded
        expr: synod_health{condition="upgrade_needed"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lacks a scheduled upgrade, and will halt. GET /conditions gives the version and the block."
          runbook_url: "docs/operations.md#a-node-has-halted-or-needs-an-upgrade"
      - alert: SynodNodeWarning
        expr: synod_health{condition!~"absent_validators|upgrade_needed"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} warns of {{ $labels.condition }}. GET /conditions gives cause and remedy."
          runbook_url: "docs/operations.md#health"
      - alert: SynodNodeBehind
        expr: max without (condition) (synod_health{condition=~"starting|syncing|behind"}) > 0 unless synod_until_genesis_seconds > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not caught up. GET /conditions shows its progress."
          runbook_url: "docs/operations.md#a-node-is-behind"
      - alert: SynodInvalidBlocks
        expr: increase(synod_blocks_invalid_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The ledger on {{ $labels.instance }} refuses blocks. Compare the nodes' versions."
          runbook_url: "docs/operations.md#a-node-rejects-blocks-or-bans-peers"
      - alert: SynodPeerViolations
        expr: increase(synod_violations_total[10m]) > 10
        labels: {severity: warning}
        annotations:
          summary: "Peers of {{ $labels.instance }} break the protocol. See GET /peers."
          runbook_url: "docs/operations.md#a-node-rejects-blocks-or-bans-peers"
      - alert: SynodDescriptorsLow
        expr: process_open_fds{job="synod"} / process_max_fds > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses over 80% of its file descriptors."
          runbook_url: "docs/operations.md#file-descriptors-run-low"
