package lifecycle

import (
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/sim/lifecycle/internal/chains"
	"github.com/synodkit/synod/sim/lifecycle/internal/trial"
)

// Chain describes a ledger with states of type S and transactions of type X. Only Releases is
// required. The campaign leaves out the events that need a missing function.
//
// Its subjects are named NAME/PROTOCOL, for the name and each protocol of the first release.
type Chain[S, X any] struct {
	// Releases are the descriptions that package testnet takes, oldest first. A later release must also
	// execute the blocks of the earlier ones. Nodes prune only if the ledger has state roots and a codec.
	Releases []spec.Ledger[S, X]

	// Options returns the genesis options for epochs of so many slots. With 0, changes of stake may take
	// effect at once. The default sets "epoch-slots" if the ledger has that option.
	Options func(epochSlots uint64) spec.Args

	// Next returns a client's transaction, of at most 8 KiB. Whatever else is sent, the ledger must include
	// it in a block, and it must not change the validators. The default uses Wallet.Load.
	Next func(r *rand.Rand) Call

	// Stake returns the transaction by which a key changes its own voting weight. The ledger may refuse it.
	Stake func(have, want uint64) Call
	// StakeDelay is how long after that transaction the ledger may take to set the weight, apart from epochs.
	StakeDelay time.Duration
	// Slashes says that evidence takes a validator's weight, so that no quorum may count on an offender.
	Slashes bool

	// Upgrade returns the transaction by which a validator schedules the next release for the blocks
	// from a height on. It must take effect if it is included below that height, and otherwise must not.
	Upgrade func(height chain.BlockNo) Call

	// Vote takes the place of Upgrade where validators vote on the height. The campaign sends a vote for
	// each validator, some of which may come too late. It needs Decided and a ledger with receipts.
	Vote func(validator sign.PublicKey, height chain.BlockNo) Call
	// Decided reports whether the receipt of a vote shows that it has scheduled the upgrade.
	Decided func(spec.Receipt) bool
	// Owner returns the one of the genesis accounts that signs a validator's votes. The default is the
	// validator's own key, which is among them.
	Owner func(validator sign.PublicKey, accounts []sign.PublicKey) sign.PublicKey

	// Faulty returns a release with a bug. It equals Releases[release] below a height, and computes other
	// state roots from that height on.
	Faulty func(release int, height chain.BlockNo) spec.Ledger[S, X]

	// Vary returns the protocol of one run: e with parameters that are drawn from r, and a text that names
	// them in the run's history.
	Vary func(r *rand.Rand, e catalog.Entry) (catalog.Entry, string)

	// MisbehavingPeers adds the subjects NAME/peers/PROTOCOL. In their runs, peers without stake are silent,
	// slow, greedy or lying. Most runs are judged against the same run with peers that behave.
	MisbehavingPeers bool

	// LyingMember adds the subjects NAME/liar/PROTOCOL for the Byzantine protocols of package host. In their
	// runs a validator lies in size, round, time and order, and replays what it has heard.
	LyingMember bool
}

// Call is one of a wallet's actions with its arguments. Missing arguments have their defaults.
type Call struct {
	Action string
	Args   spec.Args
}

// Sender, as the value of an address in a [Call], stands for the key that signs the call.
const Sender = chains.Sender

func (c Chain[S, X]) subjects() ([]trial.Subject, error) {
	l := chains.Ledger{
		Options: c.Options, Vary: c.Vary, MisbehavingPeers: c.MisbehavingPeers, LyingMember: c.LyingMember,
		StakeDelay: c.StakeDelay, Slashes: c.Slashes, Decided: c.Decided, Owner: c.Owner,
	}
	for _, release := range c.Releases {
		a, err := app.New(release)
		if err != nil {
			return nil, err
		}
		l.Releases, l.Rooted, l.Receipt = append(l.Releases, a), release.Root != nil, release.Receipt
	}
	if c.Next != nil {
		l.Next = func(r *rand.Rand) chains.Call { return chains.Call(c.Next(r)) }
	}
	if c.Stake != nil {
		l.Stake = func(have, want uint64) chains.Call { return chains.Call(c.Stake(have, want)) }
	}
	if c.Upgrade != nil {
		l.Upgrade = func(height chain.BlockNo) chains.Call { return chains.Call(c.Upgrade(height)) }
	}
	if c.Vote != nil {
		l.Vote = func(key sign.PublicKey, height chain.BlockNo) chains.Call { return chains.Call(c.Vote(key, height)) }
	}
	if c.Faulty != nil {
		l.Faulty = func(release int, height chain.BlockNo) (*app.App, error) { return app.New(c.Faulty(release, height)) }
	}
	return l.Subjects()
}
