# Half an hour of load with pruning. Every two and a half minutes a validator is killed for 15 seconds.
# node3 is never killed, so that no restart hides a leak.
# Run it with --processes, and watch process_resident_memory_bytes and the size of --data-dir.
consensus: tendermint
nodes: 4
slot: 200ms
depth: 100
retain: 500
snapshot-every: 100
steps:
  - load: 3600
  - wait: 135s
  - kill: node0
  - wait: 15s
  - restart: node0
  - wait: 135s
  - kill: node1
  - wait: 15s
  - restart: node1
  - wait: 135s
  - kill: node2
  - wait: 15s
  - restart: node2
  - wait: 135s
  - kill: node0
  - wait: 15s
  - restart: node0
  - wait: 135s
  - kill: node1
  - wait: 15s
  - restart: node1
  - wait: 135s
  - kill: node2
  - wait: 15s
  - restart: node2
  - wait: 135s
  - kill: node0
  - wait: 15s
  - restart: node0
  - wait: 135s
  - kill: node1
  - wait: 15s
  - restart: node1
  - wait: 135s
  - kill: node2
  - wait: 15s
  - restart: node2
  - wait: 135s
  - kill: node0
  - wait: 15s
  - restart: node0
  - wait: 135s
  - kill: node1
  - wait: 15s
  - restart: node1
  - wait: 135s
  - kill: node2
  - wait: 15s
  - restart: node2
