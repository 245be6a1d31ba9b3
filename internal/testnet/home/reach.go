package home

import (
	"fmt"
	"net"
	"slices"
	"strings"
)

const ownAddressesMax = 8

// Reach says how others reach a node and its peers. Releases before v0.4.0 refuse these keys, so a
// config.json has them only on request.
type Reach struct {
	AlsoListen   []string `json:"also_listen,omitempty"`   // multiaddresses of either transport
	Announce     []string `json:"announce,omitempty"`      // multiaddresses that peers are told
	PrivatePeers []string `json:"private_peers,omitempty"` // IDs of peers whose addresses are not passed on
}

// overriddenBy returns r with the flags that were given. Private peers add up, so that a flag exposes none.
func (r Reach) overriddenBy(flags Reach) Reach {
	if len(flags.AlsoListen) > 0 {
		r.AlsoListen = flags.AlsoListen
	}
	if len(flags.Announce) > 0 {
		r.Announce = flags.Announce
	}
	r.PrivatePeers = slices.Concat(r.PrivatePeers, flags.PrivatePeers)
	return r
}

// checkReach names the first field that is not valid.
func (r Reach) checkReach() (field string, _ error) {
	for _, list := range []struct {
		field  string
		values []string
		limit  int
		check  func(string) error
	}{
		{"also_listen", r.AlsoListen, ownAddressesMax, checkAlsoListen},
		{"announce", r.Announce, ownAddressesMax, checkOwnAddress},
		{"private_peers", r.PrivatePeers, peersMax, checkPeerID},
	} {
		if len(list.values) > list.limit {
			return list.field, fmt.Errorf("are %d, at most %d", len(list.values), list.limit)
		}
		for i, value := range list.values {
			if err := list.check(value); err != nil {
				return fmt.Sprintf("%s[%d]", list.field, i), err
			}
		}
	}
	return "", nil
}

func checkAlsoListen(address string) error {
	e, err := parseEndpoint(address)
	if err == nil && (e.peer != "" || net.ParseIP(e.host) == nil) {
		return fmt.Errorf("%.200q: want an IP address and a port without a peer id, such as /ip6/::/tcp/7600", address)
	}
	return err
}

// checkOwnAddress accepts an address that a node can publish as its own.
func checkOwnAddress(address string) error {
	e, err := parseDialable(address)
	if err == nil && e.peer != "" {
		return fmt.Errorf("%.200q has a peer id, which follows from the node's key", address)
	}
	return err
}

// Announced returns the addresses that the node tells its peers, or nil for those of its interfaces. The
// default is its published address, followed by the same host with the ports of AlsoListen.
func (n Node) Announced() []string {
	if len(n.Config.Announce) > 0 {
		return n.Config.Announce
	}
	published := publishedAt(n.Dir)
	listen, _ := parseEndpoint(n.Config.Listen) // LoadNode has checked all addresses
	switch {
	case published.peer != n.Config.PeerID || published.isLoopback():
		return nil
	case listen.port == 0 || listen.transport != published.transport || listen.isLoopback():
		return nil // the published address cannot lead here
	}
	return published.withListeners(n.Config.AlsoListen)
}

// withListeners returns a published address, and those at which further listeners of its node are reached.
func (e endpoint) withListeners(listeners []string) []string {
	all := []string{e.base}
	for _, address := range listeners {
		l, _ := parseEndpoint(address)
		sameFamily := e.kind() == "dns" || strings.HasSuffix(e.kind(), "6") == (l.kind() == "ip6")
		switch {
		case l.port == 0 || l.isLoopback():
			continue
		case sameFamily:
			address = multiaddress("/"+e.kind()+"/"+e.host, l.transport, l.port)
		case net.ParseIP(l.host).IsUnspecified():
			continue
		}
		if !slices.Contains(all, address) {
			all = append(all, address)
		}
	}
	return all
}

// kind returns the first protocol of the address, such as ip4 or dns.
func (e endpoint) kind() string {
	kind, _, _ := strings.Cut(strings.TrimPrefix(e.base, "/"), "/")
	return kind
}

func (e endpoint) isLoopback() bool { return net.ParseIP(e.host).IsLoopback() }
