package home

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"strconv"

	"github.com/synodkit/synod/chain/sign"
)

// AddNode writes the folder of a full node below a network's directory. It gets a validator key,
// which it uses once the ledger gives that key stake. Empty fields of c follow from the other nodes.
func AddNode(dir string, c NodeConfig) (Node, error) {
	g, err := ReadGenesis(dir)
	if err != nil {
		return Node{}, err
	}
	i := len(g.Keys)
	for IsNode(filepath.Join(dir, NodeName(i))) {
		i++
	}
	c.Name = NodeName(i)
	if err := c.completeFrom(dir); err != nil {
		return Node{}, err
	}
	if field, err := c.checkAddresses(); err != nil {
		return Node{}, &ConfigError{"command line", field, err.Error()}
	}
	folder := filepath.Join(dir, c.Name)
	var keys [2]sign.PrivateKey
	for k, file := range []string{LeaderFile, HostFile} {
		if keys[k], err = (Params{}).key("", ""); err == nil {
			keys[k], err = Params{}.placeKey(filepath.Join(folder, file), keys[k])
		}
		if err != nil {
			return Node{}, err
		}
	}
	if err := WriteNode(folder, g, Keys{Leader: keys[0], Host: keys[1]}, c); err != nil {
		return Node{}, err
	}
	return LoadNode(folder)
}

// completeFrom takes transport, protocol and peers from the nodes in dir, and picks unused ports.
func (c *NodeConfig) completeFrom(dir string) error {
	folders, err := NodeDirs(dir)
	if err != nil {
		return err
	}
	var known []string
	var first NodeConfig
	used := map[int]bool{}
	for i, folder := range folders {
		other, err := ReadConfig(folder)
		if err != nil {
			return err
		}
		if i == 0 {
			first = other
		}
		protocol, _ := ReadConsensus(folder) // another folder may know it
		c.Consensus, c.Transport = cmp.Or(c.Consensus, protocol), cmp.Or(c.Transport, other.Transport)
		listen, web := other.Ports()
		used[listen], used[web], known = true, true, append(known, other.Peers...)
	}
	if len(c.Peers) == 0 {
		c.Peers = dialable(known, first)
	}
	if len(c.Peers) == 0 {
		return fmt.Errorf("%s holds no address of a node: give --peer or --node", dir)
	}
	free := func(port int) int {
		for used[port] {
			port++
		}
		used[port] = true
		return port
	}
	listen, web := first.Ports()
	at, _ := parseEndpoint(first.Listen) // without one the node listens on loopback
	c.Transport, c.Tuning = cmp.Or(c.Transport, tcp), c.Tuning.Or(first.Tuning)
	c.Listen = cmp.Or(c.Listen, multiaddress(cmp.Or(at.host, local), c.Transport, free(cmp.Or(listen, P2PPort))))
	c.HTTP = cmp.Or(c.HTTP, net.JoinHostPort(local, strconv.Itoa(free(cmp.Or(web, HTTPPort)))))
	return nil
}

// dialable returns one address each of up to meshMax peers. Nobody dials the only node of a
// network, so its listening address comes last.
func dialable(known []string, first NodeConfig) (out []string) {
	seen := map[string]bool{}
	for _, address := range append(known, first.Listen+"/p2p/"+first.PeerID) {
		if e, err := parseEndpoint(address); err == nil && !seen[e.peer] && len(out) < meshMax && !net.ParseIP(e.host).IsUnspecified() {
			seen[e.peer], out = true, append(out, address)
		}
	}
	return out
}

// Ports returns the libp2p and HTTP ports, or 0 for an address that has none.
func (c NodeConfig) Ports() (listen, web int) {
	e, _ := parseEndpoint(c.Listen)
	_, text, _ := net.SplitHostPort(c.HTTP)
	web, _ = strconv.Atoi(text)
	return e.port, web
}

// Loopback returns the multiaddress of a port on 127.0.0.1.
func Loopback(transport string, port int) string { return multiaddress(local, transport, port) }
