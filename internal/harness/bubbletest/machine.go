package bubbletest

import (
	"context"
	"crypto/ed25519"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/harness/udptest"
	"github.com/synodkit/synod/internal/testhook"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

// memTableBytes is small, so that a short run also flushes tables.
const memTableBytes = 256 << 10

// Key returns the key of a machine, which is also its identity in the network.
func Key(machine int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(machine + 1)}) }

// Address returns the multiaddress of a machine, with its peer ID.
func Address(machine int) string {
	public := Key(machine).Public()
	key, _ := crypto.UnmarshalEd25519PublicKey(public[:]) // fails only for a wrong length
	id, _ := peer.IDFromPublicKey(key)
	return udptest.Listen(machine) + "/p2p/" + id.String()
}

// storage is what a machine keeps through a power cut.
type storage struct {
	disk *vfs.MemFS
	dir  string
}

// Boot is a machine from its start to its power cut.
type Boot struct {
	Machine int
	Store   store.Store // open until the boot's scope ends
	Dir     string      // on the real disk, for a generation file

	network *udptest.Network
	disk    *vfs.MemFS
	seed    uint64 // chooses the unsynced blocks that survive
	stop    func()
	ended   chan struct{}

	off         atomic.Bool
	packetsLeft atomic.Int64 // if positive, the power fails after so many packets
	keepPercent atomic.Int64 // of the data that was not synced
	cutOnce     sync.Once
	left        storage // after the cut
	cutErr      error
}

// Powered reports whether the machine still has power. Its program goes on for a moment after a cut,
// unheard and with writes that are lost. So believe a result only if Powered is true afterwards.
func (b *Boot) Powered() bool { return !b.off.Load() }

// Network starts the machine's libp2p host in s.
func (b *Boot) Network(s *registry.Scope, c libp2p.Config) (*libp2p.Network, error) {
	seed := Key(b.Machine).Seed()
	config := libp2p.HostConfig{Key: ed25519.NewKeyFromSeed(seed[:]), Transport: libp2p.QUIC, Listen: udptest.Listen(b.Machine), Refuse: c.Refuse}
	b.network.Attach(&config, b.Machine, b.maySend)
	h, err := registry.Acquire(s, "host",
		func(context.Context) (host.Host, error) { return libp2p.NewHost(config) },
		func(_ context.Context, h host.Host) error { return h.Close() })
	if err != nil {
		return nil, err
	}
	return libp2p.Bind(s, h.Value(), c)
}

// maySend cuts the power with the last packet, which still leaves. That packet may promise something
// that must be on the disk by then.
func (b *Boot) maySend() bool {
	powered := b.Powered()
	if b.packetsLeft.Add(-1) == 0 {
		b.cut()
	}
	return powered
}

// run runs the program until ctx ends.
func (b *Boot) run(ctx context.Context, w Workload) error {
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		config := pebble.Config{MemTableBytes: memTableBytes}
		testhook.SetDisk(&config, b.disk)
		db, err := pebble.Open(s, "/db", config)
		if err != nil {
			return err
		}
		b.Store = db
		if err := w.Start(ctx, s, b); err != nil {
			return err
		}
		<-ctx.Done()
		return nil
	})
}

// cut silences the machine and copies what its next boot will find. It copies the directory first,
// since a generation file must not be newer than its store.
func (b *Boot) cut() {
	b.cutOnce.Do(func() {
		b.off.Store(true)
		b.left.dir, b.cutErr = copyDir(b.Dir)
		random := rand.New(rand.NewPCG(b.seed, 0))
		b.left.disk = b.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: int(b.keepPercent.Load()), RNG: random})
	})
}

// copyDir copies the files of dir into a new directory beside it. They may be renamed meanwhile.
func copyDir(dir string) (string, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	to, err := os.MkdirTemp(filepath.Dir(dir), "boot")
	if err != nil {
		return "", err
	}
	for _, f := range files {
		data, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err == nil {
			err = os.WriteFile(filepath.Join(to, f.Name()), data, 0o600)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	return to, nil
}
