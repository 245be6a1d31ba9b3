package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/grouping"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/light/lighthttp"
)

type lightOptions struct {
	node, home, consensus string
	query, tx, pin        string
	validators            chain.Hash
	height                uint64
	timeout               time.Duration
	json                  bool
}

// verified is what light prints.
type verified struct {
	api.Place
	Time       time.Time      `json:"time"`
	Validators int            `json:"validators"`
	Changes    uint64         `json:"validator_changes"`
	Account    *api.Account   `json:"account,omitempty"`
	Entry      *verifiedEntry `json:"entry,omitempty"`
	Receipt    *api.Result    `json:"receipt,omitempty"`
}

func (v verified) String() string {
	text := fmt.Sprintf("verified block %d %s of %s: %d validators after %d changes", v.Height, v.Hash, v.Time.Format(time.RFC3339), v.Validators, v.Changes)
	if a := v.Account; a != nil {
		text += fmt.Sprintf("\nverified %s balance %d next nonce %d", a.Address, a.Balance, a.Next)
	}
	if e := v.Entry; e != nil && e.Found {
		text += fmt.Sprintf("\nverified %s is %s", e.Key, valueText(e.Value))
	} else if e != nil {
		text += fmt.Sprintf("\nverified %s has no value", e.Key)
	}
	if v.Receipt != nil {
		text += "\nverified receipt: " + v.Receipt.String()
	}
	return text
}

// pageFor shows what has been verified, and then the block that proves it.
func (v verified) pageFor(f valueFormat, o lightOptions) *display.Page {
	page := new(display.Page)
	switch {
	case v.Account != nil:
		page.Line("Verified the account at block %d.", v.Height)
		page.Whole("Account", f.address(v.Account.Address))
		page.Field("Balance", display.Number(v.Account.Balance))
		page.Field("Next nonce", fmt.Sprint(v.Account.Next))
	case v.Entry != nil && v.Entry.Found:
		page = f.answerPage("Verified", o.query, v.Entry.Value, v.Height)
	case v.Entry != nil:
		page.Line("Verified that %s has no value at block %d.", display.Shorten(o.query, cellMax), v.Height)
	case v.Receipt != nil:
		page.Line("Verified that the transaction has %s in block %d.", outcomeOf(v.Receipt), v.Height)
		addFailure(page, v.Receipt)
		f.addEvents(page, v.Receipt.Events, nil)
	default:
		page.Line("Verified block %d.", v.Height)
	}
	if v.Entry != nil && v.Entry.Found { // the ledger's fields may have the same labels
		page.Blank()
	}
	page.Field("Block hash", v.Hash.String())
	page.Field("Time", display.Time(v.Time))
	page.Field("Validators", fmt.Sprintf("%d, after %s", v.Validators, display.Count(v.Changes, "change", "changes")))
	return page
}

func (p *program) newLight() *cobra.Command {
	var o lightOptions
	cmd := &cobra.Command{Use: "light [ACCOUNT]", Short: "Verify a block, and a balance, value or receipt, without trusting the node", Args: cobra.MaximumNArgs(1)}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 && o.query+o.tx != "" {
			return errors.New("give only one of an account, --query and --tx")
		}
		ctx, cancel := withTimeout(cmd.Context(), o.timeout, fmt.Errorf("--timeout: %v have passed", o.timeout))
		defer cancel()
		return withNode(o.node, func(n *api.Client) error {
			v, err := p.verify(ctx, n, o, strings.Join(args, ""))
			if err != nil {
				return err
			}
			if !o.json && display.ForPeople(p.stdout) {
				return v.pageFor(newValueFormat(ctx, p.app, n, o.home), o).Print(p.stdout)
			}
			return show(p.stdout, v, o.json)
		})
	}
	nodeFlag(cmd, &o.node)
	jsonFlag(cmd, &o.json)
	p.homeFlag(cmd.Flags(), &o.home)
	cmd.Flags().StringVar(&o.consensus, "consensus", "", "the network's protocol (default: that of the directory)")
	cmd.Flags().Uint64Var(&o.height, "height", 0, "the block to verify (default: the newest)")
	cmd.Flags().StringVar(&o.query, "query", "", "verify the answer to this query")
	cmd.Flags().StringVar(&o.tx, "tx", "", "verify the receipt of the transaction with this hash")
	cmd.Flags().StringVar(&o.pin, "pin", "", "refuse the blocks that a restore has lost, given the `HEIGHT:HASH` of a block from after it")
	cmd.Flags().Func("validators", "once the trust period has passed: trust the set with this `hash`, as validators prints it for a node that you trust", func(text string) error {
		return o.validators.UnmarshalText([]byte(text))
	})
	cmd.MarkFlagsMutuallyExclusive("tx", "query")
	cmd.MarkFlagsMutuallyExclusive("tx", "height")
	cmd.Flags().DurationVar(&o.timeout, "timeout", time.Minute, "give up after this time")
	return cmd
}

// lightConfig takes the protocol and the trust period from the user, never from the node that is to be checked.
func (p *program) lightConfig(ctx context.Context, n *api.Client, o lightOptions, g chain.Genesis) (cfg light.Config, _ error) {
	var configured home.Period
	folders, _ := home.NodeDirs(o.home) // the genesis has been read from there
	for _, dir := range append(folders, o.home) {
		recorded, _ := home.ReadConsensus(dir) // another folder may know it
		if o.consensus == "" || p.app.IsVariant(recorded, o.consensus) {
			o.consensus = recorded
		}
		if c, err := home.ReadConfig(dir); err == nil {
			configured = cmp.Or(configured, c.TrustPeriod)
		}
	}
	protocol, err := p.app.Protocol(o.consensus, len(g.Keys))
	switch {
	case o.consensus == "":
		return cfg, fmt.Errorf("%s names no protocol: give --consensus", o.home)
	case err != nil:
		return cfg, fmt.Errorf("--consensus %w", err)
	case protocol.Protocol == nil:
		return cfg, fmt.Errorf("%s has no certificates, so a light client cannot verify its blocks", protocol.Name)
	}
	cfg = light.Config{Genesis: g, Source: lighthttp.Source{URL: n.URL(), Client: n.HTTP()}}
	if cfg.Verifier, err = light.NewVerifier(protocol.Protocol, g); err != nil {
		return cfg, err
	}
	if cfg.TrustPeriod, err = p.app.TrustPeriod(ctx, g, o.consensus, configured); err != nil {
		return cfg, err
	}
	trust, err := o.firstTrust(ctx, cfg)
	if err != nil {
		return cfg, err
	}
	if o.pin != "" {
		if trust.Pin, err = pinnedBlock(ctx, cfg.Source, o.pin); err != nil {
			return cfg, fmt.Errorf("--pin %.100q: %w", o.pin, err)
		}
	}
	cfg.Trust = &trust
	return cfg, nil
}

// pinnedBlock completes HEIGHT:HASH with the block's slot, which the hash proves.
func pinnedBlock(ctx context.Context, source light.Source, pin string) (none chain.Tip, _ error) {
	number, digits, _ := strings.Cut(pin, ":")
	number, err := grouping.Remove(number)
	if err != nil {
		return none, err
	}
	height, err := strconv.ParseUint(number, 10, 64)
	var hash chain.Hash
	if err != nil || height == 0 || hash.UnmarshalText([]byte(digits)) != nil {
		return none, errors.New("want HEIGHT:HASH, with a height above 0 and the whole hash")
	}
	c, err := source.Certificate(ctx, chain.BlockNo(height))
	if err != nil {
		return none, fmt.Errorf("the node must have that block: %w", err)
	}
	if got := c.Block.Header.Hash(); got != hash {
		return none, fmt.Errorf("%w: the node's block %d is %v", light.ErrAbandoned, height, got)
	}
	return c.Block.Header.Tip(), nil
}

func (p *program) verify(ctx context.Context, n *api.Client, o lightOptions, account string) (v verified, err error) {
	g, err := home.ReadGenesis(o.home)
	if err != nil {
		return v, fmt.Errorf("--home: %w", err)
	}
	cfg, err := p.lightConfig(ctx, n, o, g)
	if err != nil {
		return v, err
	}
	client, err := light.New(cfg)
	if err != nil {
		return v, err
	}
	certificate, err := lightCheck{p.app, n, client, g, chain.BlockNo(o.height), &v}.run(ctx, o, account)
	if err != nil {
		if s, foreign := folder.SameNetwork(ctx, n, o.home); foreign != nil && s.Genesis != (chain.Hash{}) {
			return v, fmt.Errorf("%w: %w", foreign, err)
		}
		return v, o.advise(err, cfg)
	}
	if cfg.TrustPeriod != light.Forever {
		if err := saveTrust(o.home, g, client.Trust()); err != nil {
			p.warn("the verified validators are not saved, so light will need --validators after the trust period: %v", err)
		}
	}
	h := certificate.Block.Header
	trust, known := client.TrustAt(h.BlockNo())
	if !known { // the first trusted set vouches for an older block through its hashes
		trust = *cfg.Trust
	}
	v.Place = api.Place{Height: uint64(h.BlockNo()), Slot: uint64(h.Slot()), Hash: h.Hash()}
	v.Time, v.Validators, v.Changes = g.SlotStart(h.Slot()), len(trust.Validators), trust.Changes
	return v, nil
}
