package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/store"
)

// checkSource finds a wrong --from or --node, or a protocol that cannot be restored this way, before
// anything in the folder changes.
func (o *restoreOptions) checkSource(ctx context.Context, n home.Node) error {
	if configured := n.Config.Consensus; configured != "" { // the source does not matter if this fails
		if _, err := o.restorable(configured, n); err != nil {
			return err
		}
	}
	if o.replace && o.file != "" && isWithin(n.Store(), o.file) {
		return fmt.Errorf("--from %s: --replace moves %s aside, so move the checkpoint out of it first", o.file, n.Store())
	}
	protocol, err := o.sourceProtocol(ctx, n.Genesis)
	if err != nil || protocol == "" {
		return err
	}
	_, err = o.restorable(protocol, n)
	return err
}

// checkEraUnused refuses what recovery.Rejoin would refuse later, so that a command that is repeated
// by mistake leaves the working store in its place.
func (o *restoreOptions) checkEraUnused(ctx context.Context) error {
	used, _, err := process.UsedEra(ctx, folder.GuardFile(o.dataDir()))
	if err != nil || o.era == 0 || o.era > used {
		return nil // Rejoin judges a damaged file
	}
	return fmt.Errorf("%w: this node has already run in era %d, and keeps its store; to restore all nodes again, give each the same higher --era", host.ErrEra, used)
}

// isWithin reports whether a path leads through dir, so that renaming dir would break it.
func isWithin(dir, path string) bool {
	moved, err := os.Lstat(dir)
	if err != nil {
		return false
	}
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if step, err := os.Lstat(path); err == nil && os.SameFile(step, moved) {
			return true
		}
	}
	return false
}

// restorable returns the entry of a checkpoint's protocol, if n can be restored from that.
func (o *restoreOptions) restorable(protocol string, n home.Node) (entry catalog.Entry, err error) {
	if configured := n.Config.Consensus; configured != "" && protocol != configured {
		return entry, fmt.Errorf("the checkpoint is of a %s node, but %s says %s", protocol, home.ConfigFile, configured)
	}
	if entry, err = o.app.Protocol(protocol, len(n.Genesis.Keys)); err != nil {
		return entry, fmt.Errorf("the checkpoint's consensus %w", err)
	}
	if o.follower {
		return entry, nil
	}
	return entry, folder.CheckRestorable(entry.Name, entry.Traits, o.unsafe || outsideGenesis(n))
}

// sourceProtocol returns the protocol of the source, or "" for a pipe, which can be read only once.
func (o *restoreOptions) sourceProtocol(ctx context.Context, g chain.Genesis) (protocol string, err error) {
	if o.node != "" {
		err = withNode(o.node, func(n *api.Client) error {
			status, err := o.firstStatus(ctx, n)
			if err != nil {
				return err
			}
			protocol = status.Consensus
			return checkServesCheckpoints(ctx, n, status)
		})
		return protocol, err
	}
	if info, err := os.Stat(o.file); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		return "", nil
	}
	st := excerpt{store.NewMemory()}
	defer st.Close()
	if _, err = o.read(ctx, func(r io.Reader) (store.Summary, error) { return store.Restore(ctx, st, r) }); err == nil {
		protocol, err = node.StoredConsensus(st, g)
	}
	if err != nil {
		return "", fmt.Errorf("--from %s: %w", o.file, err)
	}
	return protocol, nil
}

// admissionWait is how long a restore repeats a refused connection. A NetworkPolicy may admit a new pod only
// after some seconds. Repeating the job would not help, since that makes another pod.
const admissionWait = 15 * time.Second

// firstStatus returns the status of --node, which must be of this network.
func (o *restoreOptions) firstStatus(ctx context.Context, n *api.Client) (api.Status, error) {
	for deadline := env.Now(ctx).Add(admissionWait); ; {
		status, err := folder.SameNetwork(ctx, n, o.home)
		if !errors.Is(err, syscall.ECONNREFUSED) || !env.Now(ctx).Before(deadline) || env.Sleep(ctx, time.Second) != nil {
			return status, err
		}
	}
}

// checkServesCheckpoints refuses a public port now, instead of after the wait for new blocks.
func checkServesCheckpoints(ctx context.Context, n *api.Client, status api.Status) error {
	if status.PID != 0 { // a public port withholds it, and any other would begin to write a checkpoint
		return nil
	}
	r, err := openCheckpoint(ctx, n)
	if err != nil {
		return err
	}
	return r.Close()
}

// excerpt is a store that drops all but the records of node.StoredConsensus and app.ReadLastBlock.
type excerpt struct{ store.Store }

func (s excerpt) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	kept := new(store.Batch)
	for op := range b.Ops() {
		if bytes.Equal(op.Key, []byte("node/identity")) || app.DescribesLastBlock(op.Key) {
			kept.Put(op.Key, op.Value)
		}
	}
	return s.Store.Apply(ctx, kept, d)
}

// outsideGenesis reports whether the genesis lacks the node's key, which then never votes in a log.
func outsideGenesis(n home.Node) bool {
	public := n.Keys.Leader.Public()
	return !slices.ContainsFunc(n.Genesis.Keys, func(k []byte) bool { return bytes.Equal(k, public[:]) })
}
