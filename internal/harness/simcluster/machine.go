package simcluster

import (
	"cmp"
	"context"
	"errors"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/store"
)

// Config describes a machine.
type Config struct {
	Name       string // unique in the simulation
	Clock      simnode.Clock
	Disk       simdisk.Config
	SecondDisk bool
	Net        *simnet.Net // nil if the cluster carries the messages itself
	Address    p2p.PeerID  // default: Name
}

// Machine is what outlasts the restarts of a simulated program.
type Machine struct {
	*simnode.Node
	Disks []*simdisk.Disk // may be replaced while the machine is down

	config         Config
	booted, paused bool
}

// NewMachine returns a machine that is down and has empty disks.
func NewMachine(ctx context.Context, c Config) *Machine {
	m := &Machine{Node: simnode.New(ctx, c.Name, c.Clock), config: c}
	m.Wipe()
	return m
}

// Address returns the address under which the machine's program must join the network.
func (m *Machine) Address() p2p.PeerID { return cmp.Or(m.config.Address, p2p.PeerID(m.Name())) }

// Disk returns the first disk.
func (m *Machine) Disk() *simdisk.Disk { return m.Disks[0] }

// NewDisk returns an empty disk of the machine's kind.
func (m *Machine) NewDisk() *simdisk.Disk { return simdisk.New(m.config.Disk) }

// Wipe gives a machine that is down empty disks.
func (m *Machine) Wipe() {
	m.Disks = []*simdisk.Disk{m.NewDisk()}
	if m.config.SecondDisk {
		m.Disks = append(m.Disks, m.NewDisk())
	}
}

// CopyDisks returns independent copies of the disks, with all that has been written to them.
func (m *Machine) CopyDisks(ctx context.Context) (copies []*simdisk.Disk) {
	for _, d := range m.Disks {
		images := d.Images(ctx)
		copies = append(copies, images[len(images)-1])
	}
	return copies
}

// Boot starts a program with the store of the first disk, and does not wait. It calls exited if the
// program ends by itself. A program that opens its own stores is started with Start.
func (m *Machine) Boot(ctx context.Context, program func(context.Context, store.Store) error, exited func(context.Context, error)) error {
	m.booted = true
	return m.Start(ctx, func(ctx context.Context) error {
		st, err := m.Disk().Open(ctx)
		if err == nil {
			err = program(ctx, st)
		}
		if m.booted {
			exited(ctx, err)
		}
		return nil
	})
}

// Booted reports whether Boot has been called since the last crash. The program may have exited.
func (m *Machine) Booted() bool { return m.booted }

// Crash ends the machine's tasks, and leaves its disks and connections as they are.
func (m *Machine) Crash(ctx context.Context) error {
	m.booted = false
	return m.Node.Crash(ctx)
}

// Ending is a way in which a machine goes down. Its text follows the machine's name in a history.
type Ending string

// The endings, from the mildest on.
const (
	Killed    Ending = "is killed"             // the disks keep what was written, and peers notice at once
	PowerLoss Ending = "loses power"           // the disks may also lose what was not synced
	Vanished  Ending = "loses power unnoticed" // the connections also stay half open
)

// TakeDown ends the machine's tasks, its open stores, its connections and its pause. It also cleans
// up after a program that has ended by itself. The machine's own tasks must not call it.
func (m *Machine) TakeDown(ctx context.Context, how Ending) error {
	err := m.Crash(ctx)
	for _, d := range m.Disks {
		if how == Killed {
			err = errors.Join(err, d.Kill(ctx))
		} else {
			err = errors.Join(err, d.PowerLoss(ctx))
		}
	}
	switch net := m.config.Net; {
	case net == nil:
	case how == Vanished:
		err = errors.Join(err, net.Vanish(ctx, m.Address()))
	default:
		err = errors.Join(err, net.Drop(ctx, m.Address()))
	}
	return errors.Join(err, m.Resume(ctx))
}

// Pause suspends the machine's tasks until Resume or TakeDown.
func (m *Machine) Pause(ctx context.Context) error {
	m.paused = true
	return m.Node.Pause(ctx)
}

// Resume ends a pause, if there is one.
func (m *Machine) Resume(ctx context.Context) error {
	if !m.paused {
		return nil
	}
	err := m.Node.Resume(ctx)
	m.paused = false
	return err
}

// Paused reports whether the machine is paused.
func (m *Machine) Paused() bool { return m.paused }
