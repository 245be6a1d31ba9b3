// Package libp2p tests Synod beside other users of a go-libp2p host: gossipsub, the Kademlia DHT,
// circuit relays and go-libp2p's mDNS service. It is a module of its own so that Synod does not depend
// on them. The program in the folder heartbeat runs gossipsub and the DHT on the nodes of a testnet.
//
// All hosts listen on loopback, and the DHT knows only bootstrap peers that the test has started. The
// mDNS test runs in a network namespace. dht_test.go shows how to find peers through a DHT.
package libp2p
