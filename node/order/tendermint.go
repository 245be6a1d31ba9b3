package order

import (
	"context"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/facts"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// agreement is a Tendermint engine with the sessions that peers before node.VersionHost need.
type agreement struct {
	engineOrder
	door    *door
	replica *tendermint.Replica
	company company
}

// Tendermint agrees among members of whom less than a third may do anything.
func Tendermint(c Config) (node.Order, error) {
	d, err := newDoor(c)
	if err != nil {
		return nil, err
	}
	a := &agreement{door: d}
	if a.engine, err = hosted.New(adaptedTendermint(tendermint.Protocol(), a), c.hosted()); err != nil {
		return nil, err
	}
	client, err := facts.NewClient(a.hears())
	if err != nil {
		return nil, err
	}
	source := facts.Hold(feed{a.replica, a.replica.Relayed}, late(c.Genesis.SlotLength))
	source.Late = feed{a.replica, a.replica.Open}
	asked := gate.NewLatch(1) // by an older peer; until then nothing has to be held back
	serve := func(ctx context.Context, c p2p.Conn) error {
		if err := stm.Do(ctx, func(tx *stm.Tx) error { asked.CountDown(tx); return nil }); err != nil {
			return err
		}
		return facts.Serve(ctx, c, source)
	}
	a.engine.Sessions = append(a.engine.Sessions,
		node.Session{Protocol: facts.Protocol(), Start: client.Pull, Serve: serve, Before: node.VersionHost},
		node.Session{Protocol: decisions.Protocol(), Start: a.meet, Serve: a.remind, Before: node.VersionHost})
	d.openWith(a.engine, func(ctx context.Context) error {
		if err := stm.Do(ctx, asked.Wait); err != nil {
			return err
		}
		return source.Run(ctx)
	})
	return a, nil
}

// tendermintProtocol hands its replica to an agreement.
type tendermintProtocol[P any] struct {
	host.Family[P]
	to *agreement
}

func adaptedTendermint[P any](f host.Family[P], to *agreement) host.Protocol {
	return tendermintProtocol[P]{f, to}
}

func (p tendermintProtocol[P]) New(c host.Config) (*host.Replica, error) {
	members, err := consensus.NewSet(c.Members...) // numbered by their keys, not by their place in the genesis
	if err != nil {
		return nil, err
	}
	replica, err := tendermint.Adapt(c)
	if err != nil {
		return nil, err
	}
	p.to.replica, p.to.company = replica, newCompany(members, c.Self, replica.Host().Reachable)
	return replica.Host(), nil
}
