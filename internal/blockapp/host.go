package blockapp

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/keyring"
	"github.com/synodkit/synod/internal/signing"
)

const (
	// TimeoutMin is the least default timeout of a first round.
	TimeoutMin = 500 * time.Millisecond

	// ClockTolerance is how far the validators' corrected clocks may differ without delaying a vote.
	ClockTolerance = 500 * time.Millisecond

	// BodyBytes is the host.Limits.BodyBytes that holds any block with the host's envelope.
	BodyBytes = BlockBytesMax + 8<<10
)

// DefaultTimeout returns that of a first round, which leaves its leader the time to wait for a slot.
func DefaultTimeout(g chain.Genesis) time.Duration { return max(2*g.SlotLength, TimeoutMin) }

// CheckSigning returns an error if [HostConfig] cannot sign the messages of a protocol with a key.
func CheckSigning(name string, traits host.Traits, key sign.PrivateKey) error {
	switch {
	case len(name) > sign.KindBytesMax: // it is the kind in the signing domain of the votes
		return fmt.Errorf("the protocol's name has %d bytes, limit is %d", len(name), sign.KindBytesMax)
	case traits.Keyed && key.Signer() != nil:
		return fmt.Errorf("%s %w: it needs the secret to draw lots or to share secrets", name, sign.ErrExternal)
	}
	return nil
}

// HostConfig returns the members, signatures and pace of a protocol on the chain of a genesis. With the
// zero key, the replica only follows.
func HostConfig(protocol string, g chain.Genesis, key sign.PrivateKey, timeout time.Duration) host.Config {
	domain := signing.Votes(protocol, g.Hash())
	cfg := host.Config{
		Cluster: domain.Genesis, Members: signing.Members(ledger.GenesisEpoch(g).Validators),
		Verify: keyring.Verifier(domain, nil), SignCoversCluster: true, Keys: keyring.New(key, nil),
		Pace:  consensus.Pacemaker{First: timeout, Step: timeout / 2},
		Slots: host.Slots{Start: g.Start, Length: g.SlotLength},
	}
	if !key.IsZero() {
		public := key.Public()
		cfg.Self = consensus.ID(public[:])
		cfg.Sign = func(content []byte) []byte { return domain.Sign(key, content) }
	}
	if key.Signer() != nil { // an external signer can wait or fail, which Sign cannot express
		cfg.Sign = nil
		cfg.Signer = func(ctx context.Context, content []byte) ([]byte, error) {
			return domain.SignContext(ctx, key, content)
		}
	}
	return cfg
}

// RequestTimeouts leave a transaction the time for gossip and for the next block.
func RequestTimeouts(interval, timeout time.Duration) host.RequestTimeouts {
	const month = 30 * 24 * time.Hour
	block := min(interval, month) + min(timeout, month)
	return host.RequestTimeouts{Forward: block, Complain: 4 * block}
}
