package home

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/synodkit/synod/chain"
)

// Addition is what AddNode needs beside the new node's configuration.
type Addition struct {
	// Running holds addresses of running nodes. They are preferred to those in the other folders.
	Running []string
	// Taken holds ports that are in use, although no configuration names them.
	Taken []int
	// Given reports whether a flag was given, as for [Tuning.Over].
	Given func(flag string) bool
	// Check may refuse the completed configuration before anything is written.
	Check func(chain.Genesis, NodeConfig) error
}

// AddNode writes the folder of a full node below a network's directory. It gets a validator key,
// which it uses once the ledger gives that key stake. Empty fields of c follow from the other nodes.
func AddNode(dir string, c NodeConfig, a Addition) (Node, error) {
	g, err := ReadGenesis(dir)
	if err != nil {
		return Node{}, err
	}
	i := len(g.Keys)
	for IsNode(filepath.Join(dir, NodeName(i))) {
		i++
	}
	c.Name = NodeName(i)
	if _, err := os.Lstat(AccountFile(dir, c.Name)); err == nil {
		return Node{}, fmt.Errorf("the new node would be %s, which is the name of an account: rename %s first", c.Name, AccountFile(dir, c.Name))
	}
	if err := c.completeFromAssembled(dir, &a); err != nil {
		return Node{}, err
	}
	if err := c.completeFrom(dir, a); err != nil {
		return Node{}, err
	}
	if field, err := c.checkAddresses(); err != nil {
		return Node{}, &ConfigError{"command line", field, err.Error()}
	}
	if err := a.Check(g, c); err != nil {
		return Node{}, err
	}
	folder := filepath.Join(dir, c.Name)
	keys, err := placeNodeKeys(folder)
	for _, source := range []string{dir, filepath.Join(dir, NodeName(0))} { // as Assemble or init leaves it
		if err == nil {
			err = placeState(folder, filepath.Join(source, StateFile))
		}
	}
	if err == nil {
		err = WriteNode(folder, g, keys, c)
	}
	if err != nil {
		return Node{}, err
	}
	return LoadNode(folder)
}

// placeNodeKeys draws the keys that a node's folder lacks, and returns both.
func placeNodeKeys(folder string) (Keys, error) {
	for _, file := range []string{LeaderFile, HostFile} {
		key, err := Params{}.key("", "")
		if err == nil {
			_, err = Params{}.placeKey(filepath.Join(folder, file), key)
		}
		if err != nil {
			return Keys{}, err
		}
	}
	return readKeys(folder)
}

// completeFromAssembled takes protocol, tuning and peers from dir, if that is a result of Assemble.
func (c *NodeConfig) completeFromAssembled(dir string, a *Addition) error {
	if !isAssembled(dir) {
		return nil
	}
	_, network, err := readAssembled(dir)
	c.Consensus, c.Tuning = cmp.Or(c.Consensus, network.Consensus), c.Over(network.Tuning, a.Given)
	a.Running = slices.Concat(a.Running, network.Addresses)
	for _, more := range network.MoreSentries {
		a.Running = append(a.Running, more.Addresses...)
	}
	return err
}

// completeFrom takes transport, protocol and peers from the nodes in dir, and picks unused ports.
func (c *NodeConfig) completeFrom(dir string, a Addition) error {
	folders, err := NodeDirs(dir)
	if err != nil {
		return err
	}
	if len(a.Running) > 0 { // a flag may have replaced the configured transport
		e, _ := parseEndpoint(a.Running[0])
		c.Transport = cmp.Or(c.Transport, e.transport)
	}
	var known, listening []string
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
		listening = append(listening, other.Listen+"/p2p/"+other.PeerID) // no folder lists a single or an added node as a peer
	}
	free := func(port int) int {
		for used[port] || slices.Contains(a.Taken, port) {
			port++
		}
		used[port] = true
		return port
	}
	listen, web := first.Ports()
	at, _ := parseEndpoint(first.Listen) // without one the node listens on loopback
	c.Transport, c.Tuning = cmp.Or(c.Transport, tcp), c.Over(first.Tuning, a.Given)
	c.Listen = cmp.Or(c.Listen, multiaddress(cmp.Or(at.host, local), c.Transport, free(cmp.Or(listen, P2PPort))))
	c.HTTP = cmp.Or(c.HTTP, net.JoinHostPort(local, strconv.Itoa(free(cmp.Or(web, HTTPPort)))))
	if len(c.Peers) == 0 {
		c.Peers = c.dialable(slices.Concat(a.Running, known, listening))
	}
	if len(c.Peers) == 0 {
		return fmt.Errorf("%s holds no address of a node: give --peer or --node", dir)
	}
	return nil
}

// dialable returns the first address with c's transport of each of up to peersMax peers.
func (c NodeConfig) dialable(addresses []string) (out []string) {
	listen, _ := parseEndpoint(c.Listen) // checked later
	places := map[string]string{}
	listed := map[string]bool{}
	for _, address := range addresses {
		e, err := c.endpoint(address)
		if err != nil || listed[e.peer] || net.ParseIP(e.host).IsUnspecified() {
			continue
		}
		if len(out) < peersMax && c.checkPeer(address, listen, places) == nil {
			listed[e.peer] = true
			out = append(out, address)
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

// AddressAt returns where peers dial the node if it runs on a host.
func (c NodeConfig) AddressAt(host string) string {
	port, _ := c.Ports()
	return multiaddress(host, c.Transport, port) + "/p2p/" + c.PeerID
}

// Loopback returns the multiaddress of a port on 127.0.0.1.
func Loopback(transport string, port int) string { return multiaddress(local, transport, port) }
