# Bob delegates to a validator, whose weight rises at the next election, within a minute.
consensus: tendermint
nodes: 4
epoch-slots: 5
steps:
  - expect: {final: 3}
  - tx: {bond: {from: bob, to: node1, amount: 500000000000}}
  - expect: {stake: 250500000, nodes: node1, within: 2m}
  - expect: {final: 3}
