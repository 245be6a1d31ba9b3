package assure

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/logcampaign"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/p2p"
)

const timeout = logcampaign.Election

func pace() consensus.Pacemaker { return consensus.Pacemaker{First: timeout, Step: timeout / 4} }

// ID returns the identity of a simulated node. Identities sort as the numbers do.
func ID(node int) consensus.ID { return consensus.ID(fmt.Sprintf("v%03d", node)) }

func address(node int) p2p.PeerID { return p2p.PeerID(ID(node)) }

// nodeOf returns the number in an ID or an address.
func nodeOf[T ~string](name T) (int, bool) {
	node, err := strconv.Atoi(strings.TrimPrefix(string(name), "v"))
	return node, err == nil
}

func members(nodes campaign.Set) []consensus.Member {
	return each(nodes.List(), func(i int) consensus.Member { return consensus.Member{ID: ID(i), Weight: 1} })
}

// Epoch returns the first epoch of a protocol with so many members of weight 1, as self sees it.
// Package tabletest can run its table. If self is not below size, the replica only observes.
func Epoch(p host.Protocol, size int, self rule.Peer) (host.Epoch, error) {
	if size < 1 || size > nodesMax {
		return host.Epoch{}, fmt.Errorf("%w: an epoch has %d members, want 1 to %d", ErrSpec, size, nodesMax)
	}
	set, err := consensus.NewSet(members(1<<size - 1)...)
	if err != nil {
		return host.Epoch{}, err
	}
	self = min(self, rule.Peer(size))
	_, traits := p.Describe()
	return host.Epoch{First: 1, Members: set, Self: self, Keys: Keys(int(self)), Pace: pace(), Window: 16, Rotation: set.Rotation()}.WithTraits(traits), nil
}

// baseConfig returns what all simulated replicas have in common.
func baseConfig(node, first int, start time.Time) host.Config {
	id := ID(node)
	return host.Config{
		Members: members(1<<first - 1), Self: id, Pace: pace(), Slots: host.Slots{Start: start, Length: timeout},
		Sign: func(content []byte) []byte { return signature(id, content) }, Verify: verify, Keys: Keys(node),
		SignCoversCluster: true, // a simulated network meets no other cluster
	}
}

// signature stands for ed25519, which would take most of a simulation's time.
func signature(id consensus.ID, content []byte) []byte {
	h := sha256.Sum256(append([]byte(id), content...))
	return append(h[:], h[:]...)
}

func verify(claims []consensus.Claim) (bad []int) {
	for i, c := range claims {
		if !bytes.Equal(c.Signature, signature(c.Author, c.Content)) {
			bad = append(bad, i)
		}
	}
	return bad
}

// Keys returns a simulated node's stand-in for package keyring. It is fast, and keeps no secret.
func Keys(node int) host.Keys { return hashKeys(ID(node)) }

type hashKeys consensus.ID

func (k hashKeys) Prove(input []byte) (chain.Hash, []byte) {
	proof := chain.HashOf(append([]byte(k), input...))
	return chain.HashOf(proof[:]), proof[:]
}

func (hashKeys) Verify(member consensus.ID, input, proof []byte) (chain.Hash, bool) {
	output, want := hashKeys(member).Prove(input)
	return output, bytes.Equal(proof, want)
}

func (k hashKeys) Secret(other consensus.ID, purpose []byte) [32]byte {
	return sha256.Sum256(append([]byte(min(k, hashKeys(other))+max(k, hashKeys(other))), purpose...))
}
