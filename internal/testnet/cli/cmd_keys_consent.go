package cli

import (
	"context"
	"encoding/hex"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/signing"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
)

// consent is a voting key's acceptance of an owner.
type consent struct {
	Validator sign.PublicKey `json:"validator"`
	Owner     sign.PublicKey `json:"owner"`
	Signature string         `json:"consent"`
}

func (c consent) String() string { return c.Signature }

func (p *program) newKeysConsent(dir *string, asJSON *bool) *cobra.Command {
	return &cobra.Command{
		Use: "consent OWNER", Short: "Let a node's voting key accept an account as its owner", Args: exactlyOne("owner"),
		Long: "Print the signature by which the voting key of the node in --home accepts an owner, given by name or address.\n" +
			"The owner needs it to register the validator on a chain with package staking. The node may use a signer.",
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := p.signConsent(cmd.Context(), *dir, args[0])
			if err != nil {
				return err
			}
			return show(p.stdout, c, *asJSON)
		},
	}
}

func (p *program) signConsent(ctx context.Context, dir, owner string) (c consent, _ error) {
	if !home.IsNode(dir) {
		return c, fmt.Errorf("--home is %s, want the folder of one node", dir)
	}
	n, err := home.LoadNode(dir)
	if err != nil {
		return c, err
	}
	if n.Keys.Leader.IsZero() {
		return c, fmt.Errorf("the node in %s has no voting key", dir)
	}
	address, err := folder.OpenWallet(p.app, dir).Address(owner)
	if err != nil {
		return c, err
	}
	if err := c.Owner.UnmarshalText([]byte(address)); err != nil {
		return c, fmt.Errorf("the owner must be a public key: %w", err)
	}
	c.Validator = n.Keys.Leader.Public()
	if c.Owner == c.Validator {
		return c, fmt.Errorf("%s is the voting key itself, want another key as its owner", owner)
	}
	signature, err := signing.Consents(n.Genesis.Hash()).SignContext(ctx, n.Keys.Leader, c.Owner[:])
	c.Signature = hex.EncodeToString(signature)
	return c, err
}
