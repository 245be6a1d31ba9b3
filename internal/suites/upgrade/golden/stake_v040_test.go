package golden

import (
	"encoding/hex"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/kvledger/staking"
)

const rules1Suffix = ".rules1"

func TestReleasedChainsUnderRules1(t *testing.T) { requireSamples(t, rules1Suffix, rules1Samples(t)) }

func TestRecordChainsUnderRules1(t *testing.T) {
	if *recordTo == "" {
		t.Skip("needs -record")
	}
	save(t, "chains"+rules1Suffix, encodeSamples(rules1Samples(t)))
}

func rules1Samples(t *testing.T) map[string]string {
	app := notesApp()
	app.Rules = 1
	app.Tables = []kvledger.Queryable{balances, notes, counts}
	all := map[string]string{}
	for chain, samples := range map[string]map[string][]byte{
		"notes":   ledgerSamples(t, app, 3),
		"synod":   validatorSamples(t),
		"silence": silenceSamples(t),
	} {
		for name, raw := range samples {
			all[chain+"/"+name] = hex.EncodeToString(raw)
		}
	}
	return all
}

// stakeChain keeps the bodies of blocks, which hold their receipts and the state root.
type stakeChain struct {
	*kvledgertest.Chain[stake.Op]
	t       *testing.T
	samples map[string][]byte
}

func newStakeChain(t *testing.T, app kvledger.App[stake.Op]) stakeChain {
	c := kvledgertest.New(t, app, kvledger.Genesis{EpochSlots: 3})
	return stakeChain{c, t, map[string][]byte{"genesis": c.Genesis().Ledger}}
}

func (c stakeChain) keep(name string) {
	c.samples[fmt.Sprintf("block%03d/%s", c.Block().Header.BlockNo(), name)] = c.Block().Body
}

// send returns the reason for which the transaction has failed, if it has.
func (c stakeChain) send(name string, key sign.PrivateKey, op stake.Op) string {
	receipt, err := c.Send(key, op)
	require.NoError(c.t, err, name)
	c.keep(name)
	return receipt.Reason
}

func (c stakeChain) wait(name string, d time.Duration) {
	c.Advance(d)
	c.keep(name)
}

// elect adds a validator, and returns the argument that names it.
func (c stakeChain) elect(owner sign.PrivateKey, tokens uint64) *struct{ Validator sign.PublicKey } {
	voting := kvledgertest.Key(9)
	consent, err := staking.Consent(c.t.Context(), c.Genesis().Hash(), voting, owner.Public())
	require.NoError(c.t, err)
	registration := &stake.Registration{Validator: voting.Public(), Consent: consent, Commission: 1000}
	require.Empty(c.t, c.send("register", owner, stake.Op{Register: registration}))
	require.Empty(c.t, c.send("bond", owner, stake.Op{Bond: &stake.Payment{To: voting.Public(), Amount: tokens}}))
	c.wait("election", time.Minute)
	return &struct{ Validator sign.PublicKey }{voting.Public()}
}

// validatorSamples follows a validator from its registration to its punishment, on the terms of cmd/synod.
func validatorSamples(t *testing.T) map[string][]byte {
	c := newStakeChain(t, stake.App())
	owner := kvledgertest.Key(4)
	target := c.elect(owner, 9e11)
	c.wait("rewards", time.Minute)
	c.Budget = 1000 // these two give a transaction its longer form
	c.Expires = 1 << 36
	require.Empty(t, c.send("send", owner, stake.Op{Send: &stake.Payment{To: target.Validator, Amount: 5}}))
	require.Empty(t, c.send("vote", owner, stake.Op{Upgrade: &stake.Vote{Validator: target.Validator, Height: 99}}))
	require.Empty(t, c.send("unbond", owner, stake.Op{Unbond: &stake.Unbonding{Validator: target.Validator, Shares: 4e11}}))
	require.NotEmpty(t, c.send("early", owner, stake.Op{Withdraw: target}))
	_, err := c.Accuse(target.Validator)
	require.NoError(t, err)
	c.keep("slash")
	require.NotEmpty(t, c.send("unjail", owner, stake.Op{Unjail: target}))
	c.wait("unbonding", 22*24*time.Hour)
	require.Empty(t, c.send("withdraw", owner, stake.Op{Withdraw: target}))
	return c.samples
}

// silenceSamples jails the one validator that sends no heartbeats.
func silenceSamples(t *testing.T) map[string][]byte {
	c := newStakeChain(t, stake.New(staking.Params{Unit: 1e6, Seats: 5, Period: 60, Unbonding: 600, Silence: 240}))
	owner := kvledgertest.Key(4)
	target := c.elect(owner, 1e6)
	for range 90 {
		c.Heartbeat(kvledgertest.Key(0), kvledgertest.Key(1), kvledgertest.Key(2), kvledgertest.Key(3))
		c.wait("heartbeats", 10*time.Second)
	}
	require.Empty(t, c.send("unjail", owner, stake.Op{Unjail: target}))
	return c.samples
}
