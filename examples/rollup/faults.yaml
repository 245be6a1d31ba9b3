# Run it with testnet.sh, or by: rollup scenario faults.yaml --simulate
consensus: tendermint
nodes: 4
steps:
  - load: 5
  - expect: {transactions: 5}
  - partition: [node3]
  - expect: {blocks: 10, nodes: [node0, node1, node2], within: 2m}
  - heal
  - expect: {agree: true}
  - kill: node1
  - expect: {blocks: 10, within: 2m}
  - restart: node1
  - expect: {agree: true}
