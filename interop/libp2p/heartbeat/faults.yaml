# Gossipsub and the DHT go through a kill and a partition. Each node reports to the chain which nodes it hears.
consensus: tendermint
nodes: 5
steps:
  - expect: {query: reports/node0, value: {Gossip: node0 node1 node2 node3 node4, DHT: node0 node1 node2 node3 node4}, within: 2m}

  - kill: node4
  - expect: {query: reports/node0, value: {Gossip: node0 node1 node2 node3, DHT: node0 node1 node2 node3}, within: 2m}
  - restart: node4
  - expect: {query: reports/node0, value: {Gossip: node0 node1 node2 node3 node4, DHT: node0 node1 node2 node3 node4}, within: 2m}
  - expect: {query: reports/node4, value: {Gossip: node0 node1 node2 node3 node4, DHT: node0 node1 node2 node3 node4}, within: 2m}

  # node3 keeps sending its heartbeats, but none arrives.
  - partition: [node3]
  - expect: {query: reports/node0, value: {Gossip: node0 node1 node2 node4, DHT: node0 node1 node2 node4}, nodes: [node0], within: 2m}
  - heal
  - expect: {query: reports/node0, value: {Gossip: node0 node1 node2 node3 node4, DHT: node0 node1 node2 node3 node4}, within: 2m}
  - expect: {query: reports/node3, value: {Gossip: node0 node1 node2 node3 node4, DHT: node0 node1 node2 node3 node4}, within: 2m}
