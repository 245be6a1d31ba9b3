package home

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

const (
	sentryFile  = "sentry.json" // in a sentry's folder
	sentriesMax = 4             // that one validator publishes
)

// sentry is the content of a sentryFile.
type sentry struct {
	Address string `json:"address"` // multiaddress with peer ID
}

// PrepareSentry writes the host key of a sentry to dir, unless it is there, and returns the sentry's
// address with its peer ID. A sentry has no validator key.
func PrepareSentry(dir, address string) (string, error) {
	if err := checkOwnAddress(address); err != nil {
		return "", fmt.Errorf("--address: %w", err)
	}
	if _, err := os.Stat(filepath.Join(dir, ValidatorFile)); err == nil || Exists(dir) {
		return "", fmt.Errorf("%s belongs to a validator or a network already", dir)
	}
	key, err := Params{}.key("", "")
	if err == nil {
		key, err = Params{}.placeKey(filepath.Join(dir, HostFile), key)
	}
	if err != nil {
		return "", err
	}
	at, _ := parseEndpoint(address)
	s := sentry{Address: at.base + "/p2p/" + PeerID(key.Public())}
	text, _ := json.MarshalIndent(s, "", "  ") // a string always encodes
	return s.Address, replace(filepath.Join(dir, sentryFile), append(text, '\n'))
}

// PrepareHidden is [PrepareValidator] for a validator that publishes its sentries' addresses instead of
// its own. It also returns the validator's peer ID, which the sentries must keep private.
func PrepareHidden(dir string, sentries []string, weight uint64) (v Validator, peerID string, _ error) {
	v = Validator{Weight: weight, Sentries: canonicalAddresses(sentries)}
	if _, err := v.endpoints(); err != nil {
		return v, "", fmt.Errorf("--sentry: %w", err)
	}
	keys, err := placeValidatorKeys(dir, weight)
	if err != nil {
		return v, "", err
	}
	v.Key = keys.Leader.Public().String()
	return v, PeerID(keys.Host.Public()), v.write(dir)
}

// HasSentries reports whether a ValidatorFile publishes sentries.
func HasSentries(file string) bool {
	v, _ := readValidator(file) // whoever needs the file reports a mistake in it
	return len(v.Sentries) > 0
}

func isSentry(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, sentryFile))
	return err == nil
}

// published returns the addresses that the others dial.
func (v Validator) published() []string {
	if len(v.Sentries) > 0 {
		return v.Sentries
	}
	return []string{v.Address}
}

// addressField names the field that holds the published addresses.
func (v Validator) addressField() string {
	if len(v.Sentries) > 0 {
		return "sentries"
	}
	return "address"
}

// endpoints checks and returns the published addresses.
func (v Validator) endpoints() (all []endpoint, _ error) {
	switch {
	case len(v.Sentries) > sentriesMax:
		return nil, fmt.Errorf("are %d, at most %d", len(v.Sentries), sentriesMax)
	case len(v.Sentries) > 0 && v.Address != "":
		return nil, errors.New("a validator with sentries publishes no address of its own")
	}
	for _, address := range v.published() {
		e, err := parseDialable(address)
		switch {
		case err != nil:
			return nil, err
		case e.peer == "":
			return nil, fmt.Errorf("%.200q has no /p2p/<peer id>", address)
		case slices.ContainsFunc(all, func(other endpoint) bool { return other.base == e.base }):
			return nil, fmt.Errorf("%.200q names a host and port twice", address)
		}
		all = append(all, e)
	}
	return all, nil
}

// clashesWith reports whether two validators claim the same place or peer ID. They may share sentries.
func (v validatorEntry) clashesWith(other validatorEntry) bool {
	hidden := len(v.Sentries) > 0 && len(other.Sentries) > 0
	return slices.ContainsFunc(v.all, func(ours endpoint) bool {
		if hidden && slices.Contains(other.all, ours) {
			return false
		}
		return slices.ContainsFunc(other.all, func(theirs endpoint) bool { return ours.base == theirs.base || ours.peer == theirs.peer })
	})
}

// add lists the next validator.
func (a *assembled) add(v Validator) {
	a.Addresses = append(a.Addresses, v.published()[0])
	if more := v.published()[1:]; len(more) > 0 {
		a.MoreSentries = append(a.MoreSentries, furtherSentries{len(a.Addresses) - 1, more})
	}
}

// furtherSentries are those of a validator after its first.
type furtherSentries struct {
	Validator int      `json:"validator"` // its index
	Addresses []string `json:"addresses"`
}

// addressesOf returns what some validators have published: the first address of each, and then the others.
func (a assembled) addressesOf(validators ...int) (all []string) {
	for _, i := range validators {
		all = append(all, a.Addresses[i])
	}
	for _, more := range a.MoreSentries {
		if slices.Contains(validators, more.Validator) {
			all = append(all, more.Addresses...)
		}
	}
	return all
}

// peersAround returns the peers of validator i or of its sentry, whose own ID is self.
func (a assembled) peersAround(i int, self string) (peers []string) {
	for _, address := range a.addressesOf(append(neighbours(i, len(a.Addresses)), i)...) {
		e, _ := parseEndpoint(address) // checked with the configuration
		if e.peer != self && len(peers) < peersMax && !slices.Contains(peers, address) {
			peers = append(peers, address)
		}
	}
	return peers
}

// completeSentry fills in the configuration of the sentry in dir. The network need not list it.
func (c *NodeConfig) completeSentry(dir string, network assembled) (keys Keys, err error) {
	switch {
	case len(c.PrivatePeers) == 0:
		return keys, errors.New("a sentry needs --private-peer with its validator's peer ID, which genesis prepare has printed")
	case c.Signer != "":
		return keys, errors.New("--signer: a sentry has no validator key")
	}
	var own sentry
	path := filepath.Join(dir, sentryFile)
	lines, err := readJSON(path, &own)
	if err != nil {
		return keys, err
	}
	if keys.Host, err = ReadKey(filepath.Join(dir, HostFile)); err != nil {
		return keys, err
	}
	at, err := parseDialable(own.Address)
	if err == nil && at.peer != PeerID(keys.Host.Public()) {
		err = fmt.Errorf("%s holds the key of another peer id", HostFile)
	}
	if err != nil {
		return keys, mistake(path, lines, "address", err)
	}
	position := 0
	for i := range network.Addresses {
		if slices.Contains(network.addressesOf(i), own.Address) {
			position = i
		}
	}
	c.Name = "sentry"
	c.Transport = at.transport
	c.Listen = cmp.Or(c.Listen, at.listenAddress())
	c.Peers = network.peersAround(position, at.peer)
	return keys, nil
}

// publishedAt returns the address that the operator of the node in dir has published, or the zero value.
func publishedAt(dir string) endpoint {
	own, _ := readValidator(filepath.Join(dir, ValidatorFile)) // most folders have neither file
	var s sentry
	_, _ = readJSON(filepath.Join(dir, sentryFile), &s)
	at, _ := parseEndpoint(cmp.Or(own.Address, s.Address))
	return at
}
