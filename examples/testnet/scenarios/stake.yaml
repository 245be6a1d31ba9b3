# A new node joins and takes over a third of the stake. From then on the chain depends on it.
consensus: tendermint
nodes: 4
full-nodes: 1
slot: 200ms
epoch-slots: 10
steps:
  - expect: {final: 3}
  - add: node4
  - expect: {health: ready}

  - tx: {send: {from: alice, to: node4, amount: 3100}}
  - tx: {bond: {from: node4, amount: 3000}}
  - expect: {stake: 3000, nodes: node4}
  - expect: {final: 3}

  - kill: node4
  - expect: {health: no_quorum}
  - restart: node4
  - expect: {health: ready}
