package hosted_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/node/light"
)

// tampering changes the certificates of a source.
type tampering struct {
	light.Source
	block, transition func(*light.Certificate) error
}

func (s tampering) Certificate(ctx context.Context, height chain.BlockNo) (c light.Certificate, err error) {
	if c, err = s.Source.Certificate(ctx, height); err == nil && s.block != nil {
		err = s.block(&c)
	}
	return c, err
}

func (s tampering) Transition(ctx context.Context, after chain.BlockNo) (c light.Certificate, err error) {
	if c, err = s.Source.Transition(ctx, after); err == nil && s.transition != nil {
		err = s.transition(&c)
	}
	return c, err
}

func forgeries() map[string]func(*light.Certificate) error {
	mine := ledger.Epoch{Validators: []ledger.Validator{{Key: key(5).Public(), Weight: 1}}}
	return map[string]func(*light.Certificate) error{
		"no proof":   func(c *light.Certificate) error { c.Proof = nil; return nil },
		"no block":   func(c *light.Certificate) error { c.Block = chain.Block{}; return nil },
		"other body": func(c *light.Certificate) error { c.Block.Body = []byte("x"); return nil },
		"other set":  func(c *light.Certificate) error { c.Next = mine.Validators; return nil },
		"flipped bit": func(c *light.Certificate) error {
			c.Proof = slices.Clone(c.Proof)
			c.Proof[len(c.Proof)/2] ^= 1
			return nil
		},
		"other header": func(c *light.Certificate) error {
			digest := mine.SetHash()
			c.Next, c.Block.Header = mine.Validators, chain.NewHeader(c.Block.Header.Fields(), digest[:])
			return nil
		},
	}
}

func TestLightClientRefusesForgeries(t *testing.T) {
	simulate(t, sample("tendermint raft", decided+more), func(c *cluster) {
		c.Start(0, 1, 2, 3, 4)
		c.Reach(7, 4)
		source := c.Node(4)
		honest := c.lightClient(light.Config{Source: source})
		for _, height := range []chain.BlockNo{5, 1, 2, 3, 4} {
			got, err := honest.Verify(c.Ctx, height)
			c.NoError(err)
			c.Equal(height, got.Height())
		}
		_, err := honest.Verify(c.Ctx, 99)
		c.ErrorIs(err, light.ErrNotFound)
		refuses := func(name string, from light.Trust, s tampering) {
			client := c.lightClient(light.Config{Source: s, Trust: &from})
			_, err := client.Verify(c.Ctx, 7)
			c.ErrorIs(err, light.ErrForged, name)
			c.Equal(from, client.Trust(), name)
		}
		for name, forge := range forgeries() {
			refuses(name, honest.Trust(), tampering{Source: source, block: forge})
			if _, traits := protocol(c.name).Describe(); !traits.Log {
				refuses(name, light.GenesisTrust(c.Genesis), tampering{Source: source, transition: forge})
			}
		}
		if later := honest.Trust(); later.After > 1 {
			got, err := c.lightClient(light.Config{Source: source, Trust: &later}).Verify(c.Ctx, 1)
			c.NoError(err, "a block before the trusted set")
			c.EqualValues(1, got.Height())
			for _, name := range []string{"no block", "other body", "other header"} {
				forged := tampering{Source: source, block: func(x *light.Certificate) error {
					if x.Height() > 1 {
						return nil
					}
					return forgeries()[name](x)
				}}
				_, err = c.lightClient(light.Config{Source: forged, Trust: &later}).Verify(c.Ctx, 1)
				c.ErrorIs(err, light.ErrForged, name)
			}
		}
		strangers := honest.Trust()
		strangers.Validators = []ledger.Validator{{Key: key(5).Public(), Weight: 1}}
		refuses("other signers", strangers, tampering{Source: source})

		_, err = c.lightClient(light.Config{Source: source, TrustPeriod: 5 * time.Second}).Verify(c.Ctx, 7)
		c.ErrorIs(err, light.ErrExpired)
		_, err = c.lightClient(light.Config{Source: source, TrustPeriod: 5 * time.Second, Trust: new(honest.Trust())}).Verify(c.Ctx, 7)
		c.NoError(err)
	})
}
