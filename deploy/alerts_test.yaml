# Run with: promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
tests:
  - name: an absent validator raises one alert, however many nodes see it, and a restart raises none
    interval: 1m
    input_series:
      - {series: 'synod_validator_absent{job="synod", instance="a", validator="node2"}', values: 0 0 1 0 0}
      - {series: 'synod_validator_absent{job="synod", instance="a", validator="node3"}', values: 0 1 1 1 0}
      - {series: 'synod_validator_absent{job="synod", instance="b", validator="node3"}', values: 0 1 1 1 0}
      - {series: 'synod_health{job="synod", instance="a", condition="absent_validators"}', values: 0 1 1 1 0}
    alert_rule_test:
      - {eval_time: 1m, alertname: SynodValidatorAbsent}
      - eval_time: 2m
        alertname: SynodValidatorAbsent
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, validator: node3}
            exp_annotations:
              summary: "Validator node3 takes no part in consensus. GET /conditions gives the weight that may still fail."
              runbook_url: "docs/operations.md#a-validator-is-absent-or-jailed"
      - {eval_time: 2m, alertname: SynodNodeWarning}
      - {eval_time: 4m, alertname: SynodValidatorAbsent}
  - name: a node is not behind while it waits for the genesis
    interval: 1m
    input_series:
      - {series: 'synod_health{job="synod", instance="a", condition="starting"}', values: 2+0x20}
      - {series: 'synod_until_genesis_seconds{job="synod", instance="a"}', values: 600-60x10 0+0x10}
    alert_rule_test:
      - {eval_time: 9m, alertname: SynodNodeBehind}
      - eval_time: 16m
        alertname: SynodNodeBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: a}
            exp_annotations:
              summary: "a has not caught up. GET /conditions shows its progress."
              runbook_url: "docs/operations.md#a-node-is-behind"
  - name: a missing upgrade raises its own alert until the node has the release
    interval: 1m
    input_series:
      - {series: 'synod_health{job="synod", instance="a", condition="upgrade_needed"}', values: 0 1 1 1 0}
    alert_rule_test:
      - eval_time: 2m
        alertname: SynodUpgradeNeeded
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: a, condition: upgrade_needed}
            exp_annotations:
              summary: "a lacks a scheduled upgrade, and will halt. GET /conditions gives the version and the block."
              runbook_url: "docs/operations.md#a-node-has-halted-or-needs-an-upgrade"
      - {eval_time: 2m, alertname: SynodNodeWarning}
      - {eval_time: 4m, alertname: SynodUpgradeNeeded}
  - name: a validator that the chain cannot spare raises an alert, which ends after a day in a chain of up to three
    interval: 5m
    input_series:
      - {series: 'synod_own_weight{job="synod", instance="four"}', values: 1000+0x400}
      - {series: 'synod_spare_weight{job="synod", instance="four"}', values: 1333+0x400}
      - {series: 'synod_consensus_validators{job="synod", instance="four"}', values: 4+0x400}
      - {series: 'synod_ready{job="synod", instance="four"}', values: 1+0x400}
      - {series: 'synod_own_weight{job="synod", instance="three"}', values: 1000+0x400}
      - {series: 'synod_spare_weight{job="synod", instance="three"}', values: 999+0x400}
      - {series: 'synod_consensus_validators{job="synod", instance="three"}', values: 3+0x400}
      - {series: 'synod_ready{job="synod", instance="three"}', values: 1+0x400}
      - {series: 'synod_own_weight{job="synod", instance="shrunk"}', values: 1000+0x400}
      - {series: 'synod_spare_weight{job="synod", instance="shrunk"}', values: 1333+0x5 999+0x394}
      - {series: 'synod_consensus_validators{job="synod", instance="shrunk"}', values: 4+0x5 3+0x394}
      - {series: 'synod_ready{job="synod", instance="shrunk"}', values: 1+0x400}
      - {series: 'synod_own_weight{job="synod", instance="heavy"}', values: 2000+0x400}
      - {series: 'synod_spare_weight{job="synod", instance="heavy"}', values: 1666+0x400}
      - {series: 'synod_consensus_validators{job="synod", instance="heavy"}', values: 4+0x400}
      - {series: 'synod_ready{job="synod", instance="heavy"}', values: 1+0x400}
    alert_rule_test:
      - eval_time: 1h
        alertname: SynodValidatorIndispensable
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: shrunk}
            exp_annotations:
              summary: "The chain stalls if shrunk stops. Bring absent or jailed validators back, or spread the stake."
              runbook_url: "docs/operations.md#the-chain-cannot-spare-a-validator"
          - exp_labels: {severity: warning, job: synod, instance: heavy}
            exp_annotations:
              summary: "The chain stalls if heavy stops. Bring absent or jailed validators back, or spread the stake."
              runbook_url: "docs/operations.md#the-chain-cannot-spare-a-validator"
      - eval_time: 25h
        alertname: SynodValidatorIndispensable
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: heavy}
            exp_annotations:
              summary: "The chain stalls if heavy stops. Bring absent or jailed validators back, or spread the stake."
              runbook_url: "docs/operations.md#the-chain-cannot-spare-a-validator"
