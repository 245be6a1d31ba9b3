package chains

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/sim/lifecycle/internal/trial"
)

// Ledger is a lifecycle.Chain without its type parameters.
type Ledger struct {
	Releases []*app.App
	Rooted   bool                                                     // its states have roots
	Receipt  func(b chain.Block, tx chain.Hash) (spec.Receipt, error) // may be nil
	Options  func(epochSlots uint64) spec.Args
	Next     func(r *rand.Rand) Call
	Stake    func(have, want uint64) Call
	Upgrade  func(height chain.BlockNo) Call
	Faulty   func(release int, height chain.BlockNo) (*app.App, error)
	Vary     func(r *rand.Rand, e catalog.Entry) (catalog.Entry, string)

	StakeDelay time.Duration
	Slashes    bool
	Vote       func(validator sign.PublicKey, height chain.BlockNo) Call
	Decided    func(spec.Receipt) bool
	Owner      func(validator sign.PublicKey, accounts []sign.PublicKey) sign.PublicKey

	MisbehavingPeers, LyingMember bool
}

// Sender stands for the address of the key that signs a Call.
const Sender = "<sender>"

// Call is a transaction before it is signed.
type Call struct {
	Action string
	Args   spec.Args
}

// Subjects returns the subjects for each protocol of the first release.
func (l Ledger) Subjects() (subjects []trial.Subject, _ error) {
	switch {
	case len(l.Releases) == 0:
		return nil, errors.New("the Chain has no Releases")
	case len(l.Releases[0].Actions) == 0:
		return nil, errors.New("the ledger has no Wallet.Actions, so clients cannot sign transactions")
	case l.Next == nil && l.Releases[0].Load == nil:
		return nil, errors.New("the Chain has no Next and its ledger no Wallet.Load, want one of them")
	case l.Vote != nil && (l.Decided == nil || l.Receipt == nil):
		return nil, errors.New("the Chain has Vote, which needs Decided and a ledger with Receipt")
	case len(l.Releases) > 1 && l.Upgrade == nil && l.Vote == nil:
		return nil, fmt.Errorf("the Chain has %d Releases, but no Upgrade or Vote to schedule them", len(l.Releases))
	}
	for _, entry := range l.Releases[0].Protocols {
		p, err := describe(entry)
		if err != nil {
			return nil, fmt.Errorf("protocol %s: %w", entry.Name, err)
		}
		subjects = append(subjects, trial.Subject{
			Name: l.Releases[0].Name + "/" + p.Name, Paths: l.paths(p),
			Run: func(ctx context.Context, t *trial.Trial) error { return l.runVaried(ctx, t, p, mode{}) },
		})
		if l.MisbehavingPeers {
			subjects = append(subjects, l.peersSubject(p))
		}
		if l.LyingMember && p.Traits.Byzantine && p.Protocol != nil {
			subjects = append(subjects, l.liarSubject(p))
		}
	}
	return subjects, nil
}

// runVaried draws the parameters of the protocol, gives it to all releases, and makes a run.
func (l Ledger) runVaried(ctx context.Context, t *trial.Trial, p protocol, m mode) error {
	if l.Vary == nil {
		return run(ctx, t, l, p, m, "")
	}
	entry, parameters := l.Vary(t.Rand("protocol"), p.Entry)
	if entry.Name == "" || entry.Engine == nil {
		return fmt.Errorf("the entry that Vary returns for %s needs Name and Engine", p.Name)
	}
	varied, err := describe(entry)
	if err != nil {
		return fmt.Errorf("protocol %s with %s: %w", p.Name, parameters, err)
	}
	releases, faulty := l.Releases, l.Faulty
	with := func(a app.App) *app.App {
		a.Protocols = catalog.Catalog{entry}
		return &a
	}
	l.Releases = nil
	for _, a := range releases {
		l.Releases = append(l.Releases, with(*a))
	}
	if faulty != nil {
		l.Faulty = func(release int, height chain.BlockNo) (*app.App, error) {
			a, err := faulty(release, height)
			if err != nil {
				return nil, err
			}
			return with(*a), nil
		}
	}
	return run(ctx, t, l, varied, m, parameters)
}

const epochOption = "epoch-slots"

func (l Ledger) genesisOptions(epochSlots uint64) spec.Args {
	if l.Options != nil {
		return l.Options(epochSlots)
	}
	if slices.ContainsFunc(l.Releases[0].Options, func(f spec.Field) bool { return f.Name == epochOption }) {
		return spec.Args{epochOption: strconv.FormatUint(epochSlots, 10)}
	}
	return nil
}

// sign encodes a call for one release.
func (l Ledger) sign(release int, c Call, r spec.Request) (raw []byte, err error) {
	a := l.Releases[release]
	action, ok := a.Action(c.Action)
	if !ok {
		return nil, fmt.Errorf("release %d has no action %q", release, c.Action)
	}
	args := maps.Clone(c.Args)
	for _, f := range action.Fields {
		if f.Kind == spec.Address && args[f.Name] == Sender {
			args[f.Name] = a.Address(r.Key.Public())
		}
	}
	if r.Args, err = a.CheckArgs(action.Fields, args); err == nil {
		raw, err = action.Sign(r)
	}
	if err != nil {
		return nil, fmt.Errorf("signing %s for release %d: %w", action.Name, release, err)
	}
	return raw, nil
}
