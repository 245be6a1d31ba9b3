package home

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/textfile"
)

// The public files from which independent operators start a network.
const (
	ValidatorFile = "validator.json" // what one operator publishes
	networkFile   = "network.json"   // what all of them need beside the genesis
)

// Validator is the content of a ValidatorFile.
type Validator struct {
	Key     string `json:"key"` // public, in hexadecimal
	Weight  uint64 `json:"weight"`
	Address string `json:"address,omitempty"` // multiaddress with peer ID

	Sentries []string `json:"sentries,omitempty"` // their addresses, in place of Address
}

// assembled is the content of a networkFile.
type assembled struct {
	Genesis   chain.Hash `json:"genesis"`
	Consensus string     `json:"consensus"`
	Addresses []string   `json:"addresses"` // in the order of the genesis keys; of a validator or its first sentry
	Tuning

	MoreSentries []furtherSentries `json:"more_sentries,omitempty"`
}

// PrepareValidator writes a validator's keys and its ValidatorFile to dir. It keeps keys that are there.
func PrepareValidator(dir, address string, weight uint64) (v Validator, err error) {
	if err := checkOwnAddress(address); err != nil {
		return v, fmt.Errorf("--address: %w", err)
	}
	keys, err := placeValidatorKeys(dir, weight)
	if err != nil {
		return v, err
	}
	at, _ := parseEndpoint(address)
	v = Validator{Key: keys.Leader.Public().String(), Weight: weight, Address: at.base + "/p2p/" + PeerID(keys.Host.Public())}
	return v, v.write(dir)
}

func placeValidatorKeys(dir string, weight uint64) (Keys, error) {
	switch {
	case weight == 0:
		return Keys{}, errors.New("--weight 0: want 1 or more")
	case Exists(dir):
		return Keys{}, fmt.Errorf("%s belongs to a network already", dir)
	case isSentry(dir):
		return Keys{}, fmt.Errorf("%s belongs to a sentry: give the validator a folder of its own", dir)
	}
	return placeNodeKeys(dir)
}

func (v Validator) write(dir string) error {
	text, _ := json.MarshalIndent(v, "", "  ") // strings and numbers always encode
	return replace(filepath.Join(dir, ValidatorFile), append(text, '\n'))
}

func parseDialable(address string) (endpoint, error) {
	e, err := parseEndpoint(address)
	if err == nil && (e.port == 0 || net.ParseIP(e.host).IsUnspecified()) {
		err = fmt.Errorf("%.200q: want the host and the port that the others dial", address)
	}
	return e, err
}

// validatorEntry is a checked ValidatorFile.
type validatorEntry struct {
	Validator
	key   sign.PublicKey
	all   []endpoint // as published
	at    endpoint   // the first of them
	path  string
	lines textfile.Lines
}

func (v validatorEntry) mistake(field, format string, args ...any) error {
	return mistake(v.path, v.lines, field, fmt.Errorf(format, args...))
}

func readValidator(path string) (v validatorEntry, err error) {
	v.path = path
	if v.lines, err = readJSON(path, &v.Validator); err != nil {
		return v, err
	}
	raw, err := hex.DecodeString(v.Key)
	if err == nil {
		v.key, err = sign.ParsePublicKey(raw)
	}
	if err != nil {
		return v, v.mistake("key", "%.80q is no public key of 64 hexadecimal digits: %w", v.Key, err)
	}
	switch v.all, err = v.endpoints(); {
	case err != nil:
		return v, v.mistake(v.addressField(), "%w", err)
	case v.Weight == 0:
		return v, v.mistake("weight", "want 1 or more")
	}
	v.at = v.all[0]
	return v, nil
}

func readValidators(files []string) (all []validatorEntry, _ error) {
	if len(files) == 0 || len(files) > NodesMax {
		return nil, fmt.Errorf("%d files: want the %s of 1 to %d validators", len(files), ValidatorFile, NodesMax)
	}
	for _, file := range files {
		v, err := readValidator(file)
		if err != nil {
			return nil, err
		}
		for _, other := range all {
			switch {
			case v.key == other.key:
				return nil, v.mistake("key", "%s has it too", other.path)
			case v.clashesWith(other):
				return nil, v.mistake(v.addressField(), "%s has the same host and port, or the same peer id", other.path)
			case v.at.transport != other.at.transport:
				return nil, v.mistake(v.addressField(), "the transport is %s, but in %s it is %s", v.at.transport, other.path, other.at.transport)
			}
		}
		all = append(all, v)
	}
	return all, nil
}

// Assemble writes the public files of a network to dir, from the ValidatorFile of each operator. The
// genesis funds the validators' keys. It depends only on the arguments, so anybody can reproduce it.
func Assemble(dir string, files []string, p Params) (chain.Genesis, error) {
	g := p.emptyGenesis()
	validators, err := readValidators(files)
	if err != nil {
		return g, err
	}
	network := assembled{Consensus: p.Consensus, Tuning: p.Tuning}
	var funded []sign.PublicKey
	for _, v := range validators {
		g.Keys, g.Weights = append(g.Keys, v.key[:]), append(g.Weights, v.Weight)
		funded = append(funded, v.key)
		network.add(v.Validator)
	}
	if g, err = p.completeGenesis(g, funded); err != nil {
		return g, err
	}
	network.Genesis = g.Hash()
	text, err := json.MarshalIndent(network, "", "  ")
	if len(text) >= configBytesMax {
		return g, fmt.Errorf("%s would have %d bytes, limit is %d: publish fewer sentries", networkFile, len(text)+1, configBytesMax)
	}
	if err := cmp.Or(err, os.MkdirAll(dir, 0o755)); err != nil {
		return g, err
	}
	if err := writeOnce(filepath.Join(dir, GenesisFile), g.Bytes()); errors.Is(err, errDiffers) {
		return g, fmt.Errorf("%w: choose another --out, or repeat the first command with its --start-time", err)
	} else if err != nil {
		return g, err
	}
	if err := placeState(dir, p.From.File); err != nil {
		return g, err
	}
	return g, writeOnce(filepath.Join(dir, networkFile), append(text, '\n'))
}

// Install makes a node's folder of one that was prepared for a validator or a sentry. from is the result of Assemble,
// and must list a validator as it was published. Only Listen, HTTP, Signer and Reach of c are used, and may be empty.
func Install(dir, from string, c NodeConfig, check func(chain.Genesis, NodeConfig) error) (Node, error) {
	g, network, err := readAssembled(from)
	if err != nil {
		return Node{}, err
	}
	c = NodeConfig{
		Consensus: network.Consensus, Tuning: network.Tuning, Reach: c.Reach, Signer: c.Signer,
		Listen: c.Listen, HTTP: cmp.Or(c.HTTP, net.JoinHostPort(local, strconv.Itoa(HTTPPort))),
	}
	var keys Keys
	if isSentry(dir) {
		keys, err = c.completeSentry(dir, network)
	} else {
		keys, err = c.completeValidator(dir, g, network)
	}
	if err != nil {
		return Node{}, err
	}
	if field, err := c.checkAddresses(); err != nil {
		return Node{}, fmt.Errorf("%s: %w", field, err)
	}
	if err := check(g, c); err != nil {
		return Node{}, err
	}
	if err := WriteNode(dir, g, keys, c); err != nil {
		return Node{}, err
	}
	if err := placeState(dir, filepath.Join(from, StateFile)); err != nil {
		return Node{}, err
	}
	return LoadNode(dir)
}

// completeValidator fills in the configuration of the validator in dir. One with sentries dials only
// those, and listens on loopback.
func (c *NodeConfig) completeValidator(dir string, g chain.Genesis, network assembled) (Keys, error) {
	own, err := readValidator(filepath.Join(dir, ValidatorFile))
	keys, keysErr := readKeys(dir)
	if err := cmp.Or(err, keysErr); err != nil {
		return keys, err
	}
	i, err := own.indexIn(g, network, keys)
	if err != nil {
		return keys, err
	}
	c.Name = NodeName(i)
	c.Transport = own.at.transport
	if len(own.Sentries) > 0 {
		c.Listen = cmp.Or(c.Listen, Loopback(c.Transport, 0))
		c.Peers = own.Sentries
	} else {
		c.Listen = cmp.Or(c.Listen, own.at.listenAddress())
		c.Peers = network.peersAround(i, own.at.peer)
	}
	if c.Signer != "" {
		c.Leader = own.Key
		_, _, err = c.externalKey(dir)
	}
	return keys, err
}

// listenAddress returns what a node that is dialled at e listens on.
func (e endpoint) listenAddress() string {
	if strings.HasPrefix(e.base, "/dns6/") {
		return multiaddress("::", e.transport, e.port)
	}
	return multiaddress(interfaces(e.host), e.transport, e.port)
}

// isAssembled reports whether Assemble has written dir. Elsewhere, a file of that name is not ours.
func isAssembled(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, networkFile))
	return err == nil && !IsNode(dir) && !IsNode(filepath.Join(dir, NodeName(0)))
}

func readAssembled(dir string) (g chain.Genesis, network assembled, err error) {
	if g, err = ReadGenesis(dir); err != nil {
		return g, network, err
	}
	path := filepath.Join(dir, networkFile)
	lines, err := readJSON(path, &network)
	switch {
	case err != nil:
	case network.Genesis != g.Hash():
		err = mistake(path, lines, "genesis", fmt.Errorf("%v, but %s has %v", network.Genesis, GenesisFile, g.Hash()))
	case len(network.Addresses) != len(g.Keys):
		err = mistake(path, lines, "addresses", fmt.Errorf("are %d, but the genesis has %d keys", len(network.Addresses), len(g.Keys)))
	}
	return g, network, err
}

// indexIn returns the validator's position in a network that lists it unchanged.
func (v validatorEntry) indexIn(g chain.Genesis, network assembled, keys Keys) (int, error) {
	i := slices.IndexFunc(g.Keys, func(k []byte) bool { return bytes.Equal(k, v.key[:]) })
	switch {
	case v.key != keys.Leader.Public():
		return 0, v.mistake("key", "%s holds another key", LeaderFile)
	case len(v.Sentries) == 0 && v.at.peer != PeerID(keys.Host.Public()):
		return 0, v.mistake("address", "%s holds the key of another peer id", HostFile)
	case i < 0:
		return 0, v.mistake("key", "the genesis does not list it")
	case !slices.Equal(network.addressesOf(i), v.published()):
		return 0, v.mistake(v.addressField(), "the others would dial %.800q", strings.Join(network.addressesOf(i), " "))
	}
	weight := uint64(1)
	if len(g.Weights) > 0 {
		weight = g.Weights[i]
	}
	if weight != v.Weight {
		return 0, v.mistake("weight", "%d, but the genesis gives this key %d", v.Weight, weight)
	}
	return i, nil
}
