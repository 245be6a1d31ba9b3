package praosengine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/praos"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/internal/bootstrap"
	"github.com/synodkit/synod/node/internal/forging"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Config configures [New]. A full node needs only Genesis and Params.
type Config struct {
	Genesis chain.Genesis
	Params  praos.Params // leave EpochSlots zero if the ledger has epochs

	// A validator has Store and either Key or, for forward security, Credentials.
	Key         sign.PrivateKey
	Credentials *praos.Credentials
	Store       store.Store // the node's
	// Standby allows a validator that has no stake at the genesis. It leads once it is bonded.
	Standby bool

	// PeersMin is how many peers a syncing node needs before blocks become final. Choose it so that
	// one of them is honest and up to date. The default is 1. Peers that are neither validators nor dialled
	// count only if node.Config.Dial has fewer, or after twelve times Patience.
	PeersMin int
	// Patience is how long a syncing node waits for a peer that owes headers, and for as many peers as
	// it dials. The default is 10 s. While it waits for absent peers, a node finalizes only blocks on which
	// over half of the stake has built, and only if its final block is younger than the time of 60 blocks.
	Patience time.Duration
	// JoinStake is the stake that node.Join trusts; see praos.Rules.Vouch. The default is that of the
	// genesis. Once much stake has moved, take Node.Epoch from a node that you trust.
	JoinStake ledger.Epoch
}

func (c Config) validate() error {
	switch {
	case !c.Key.IsZero() && c.Credentials != nil:
		return errors.New("praosengine: Config.Key and Config.Credentials are both set, want one")
	case c.Key.Signer() != nil:
		return fmt.Errorf("praosengine: praos %w: it needs the secret for its VRF; Credentials keep the validator's key offline", sign.ErrExternal)
	case c.Store == nil && (!c.Key.IsZero() || c.Credentials != nil):
		return errors.New("praosengine: Config.Store is missing")
	case c.PeersMin < 0 || c.Patience < 0:
		return fmt.Errorf("praosengine: Config.PeersMin is %d and Patience is %v, want 0 or more", c.PeersMin, c.Patience)
	}
	if err := c.JoinStake.Validate(); err != nil && len(c.JoinStake.Validators) > 0 {
		return fmt.Errorf("praosengine: Config.JoinStake: %w", err)
	}
	return nil
}

type engine struct {
	cfg     Config
	forks   *node.Forks
	rules   *praos.Rules
	signer  *praos.Signer // nil on a full node
	genesis bootstrap.Rule
	syncing *stm.Var[*bootstrap.State] // nil while the node has caught up

	stakeBeforeSync *stm.Var[ledger.Epoch] // so that no fork can vouch for itself

	certificate *praos.Certificate // of the signer; nil if that certifies its own keys, and never expires
}

// New returns an engine with the name c.Params.Name(). What depends on the ledger or the store is
// checked by node.Start.
func New(c Config) (*node.Engine, error) {
	rules, err := praos.New(c.Genesis, c.Params)
	if err = cmp.Or(err, c.validate()); err != nil {
		return nil, err
	}
	e := &engine{cfg: c, rules: rules, syncing: stm.NewVar(new(bootstrap.State)).Label("praos.syncing")}
	e.stakeBeforeSync = stm.NewVar(ledger.Epoch{}).Label("praos.stakeBeforeSync")
	e.forks = &node.Forks{ // closures, because open replaces the rules
		Open: e.open, Author: praos.Author, Limit: e.limit,
		CheckHeader: func(h *chain.Header) error { return e.rules.CheckHeader(h) },
		CheckLink:   func(parent, h *chain.Header, stake ledger.Epoch) error { return e.rules.CheckLink(parent, h, stake) },
		Compare:     func(a, b *chain.Header) int { return e.rules.Compare(a, b) },
		Vouch:       func(h *chain.Header, after []*chain.Header) error { return e.rules.Vouch(h, after, e.cfg.JoinStake) },
		VouchWith: func(h *chain.Header, after []*chain.Header, stake ledger.Epoch) error {
			return e.rules.Vouch(h, after, stake)
		},
	}
	return &node.Engine{
		Name: c.Params.Name(), Key: c.Key, Stake: true, NetworkTime: true, Forks: e.forks, VerifyEvidence: e.forks.VerifyEvidence, Run: e.run,
		StallAfter: time.Duration(c.Params.SlotsFor(15)) * c.Genesis.SlotLength,
	}, nil
}

// open fits the rules to the node. Nonces must change when stake does: a key that is bonded while
// its nonce is known could have been chosen to win.
func (e *engine) open(s node.ChainSettings) (err error) {
	c := &e.cfg
	if c.Params.EpochSlots, err = forging.EpochSlots(s, c.Params.EpochSlots); err != nil {
		return fmt.Errorf("praosengine: %w", err)
	}
	if e.rules, err = praos.New(c.Genesis, c.Params); err != nil {
		return err
	}
	e.genesis = bootstrap.Rule{
		K: s.K, Window: min(c.Params.SlotsFor(3*s.K), e.rules.EpochSlots()),
		Patience: cmp.Or(c.Patience, 10*time.Second), PeersMin: max(c.PeersMin, 1), PeersExpected: s.Dials,
	}
	e.genesis.PublicAfter = publicAfterPatiences * e.genesis.Patience
	e.forks.Ahead = e.genesis.Ahead()
	if len(c.JoinStake.Validators) == 0 {
		c.JoinStake = s.EpochAt(0)
	}
	if c.Credentials != nil {
		e.certificate = new(c.Credentials.Certificate)
		e.signer, err = praos.OpenCertifiedSigner(e.rules, *c.Credentials, c.Store)
	} else if !c.Key.IsZero() {
		e.signer, err = praos.OpenSigner(e.rules, c.Key, c.Store)
	}
	if e.signer != nil && !c.Standby && s.EpochAt(0).WeightOf(e.signer.Issuer()) == 0 {
		return fmt.Errorf("praosengine: key %v has no stake at the genesis; set Config.Standby for a key that is to be bonded", e.signer.Issuer())
	}
	return err
}

func (e *engine) run(ctx context.Context, t *node.Tree) error {
	if have, want := e.rules.EpochSlots(), e.cfg.Params.SlotsFor(10*e.genesis.K); have < want {
		warn(ctx, t, fmt.Errorf("epochs have %d slots, want %d for K = %d: stake and nonces may be used before they are final", have, want, e.genesis.K))
	}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		if e.signer != nil {
			s.Go("forge", func(ctx context.Context) error { return e.forge(ctx, t) })
		}
		return e.trackSync(ctx, t)
	}, registry.WithName("praos"))
}

func warn(ctx context.Context, t *node.Tree, err error) {
	t.Warn(ctx, node.PeerEvent{Kind: node.EngineWarning, Err: fmt.Errorf("praosengine: %w", err)})
}
