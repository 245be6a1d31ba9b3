package cli

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/chain/sign/unixsigner"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/internal/signing"
)

func (p *program) newSigner() *cobra.Command {
	cmd := &cobra.Command{
		Use: "signer", Short: "Hold a validator's key and sign for its node", Args: noArguments,
		Long: "Hold a validator's key and sign for its node, whose config.json names the socket as \"signer\".\n" +
			"The signer refuses to sign transactions, and anything for another genesis.",
	}
	dir := cmd.Flags().String("home", ".", "directory with "+home.GenesisFile+" and "+home.LeaderFile)
	socket := cmd.Flags().String("socket", "", "path of the Unix socket, in a directory that others cannot enter (default: signer.sock in --home)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return p.serveSigner(cmd.Context(), *dir, cmp.Or(*socket, filepath.Join(*dir, "signer.sock")))
	}
	return cmd
}

func (p *program) serveSigner(ctx context.Context, dir, socket string) error {
	g, err := home.ReadGenesis(dir)
	if err != nil {
		return err
	}
	key, err := home.ReadKey(filepath.Join(dir, home.LeaderFile))
	if err != nil {
		return err
	}
	genesis := g.Hash()
	kinds := []string{"member", "store", "header", signing.Attestations(genesis).Kind}
	for _, e := range p.app.Protocols {
		if kinds = append(kinds, e.Name); e.Protocol != nil {
			name, _ := e.Protocol.Describe()
			kinds = append(kinds, name)
		}
	}
	listener, err := listenPrivately(socket)
	if err != nil {
		return err
	}
	allow := func(d sign.Domain) bool {
		_, unknown := p.app.Protocols.Lookup(d.Kind) // it may be a variant
		return d.Genesis == genesis && (unknown == nil || slices.Contains(kinds, d.Kind))
	}
	server := &http.Server{Handler: unixsigner.Handler(key, allow), ReadTimeout: 10 * time.Second}
	defer env.AfterFunc(ctx, func() { _ = server.Close() })()
	fmt.Fprintf(p.stdout, "signing with key %v at %s\n", key.Public(), socket)
	if err := server.Serve(listener); ctx.Err() == nil {
		return err
	}
	return nil
}

// listenPrivately leaves access control to the socket's directory. It replaces the socket of a signer
// that was killed.
func listenPrivately(socket string) (net.Listener, error) {
	dir, err := os.Stat(filepath.Dir(socket))
	if err = cmp.Or(unixsigner.Socket(socket).Validate(), err); err != nil {
		return nil, err
	}
	if mode := dir.Mode().Perm(); mode&0o001 != 0 && runtime.GOOS != "windows" {
		return nil, fmt.Errorf("directory %s has mode %o, so any user could get signatures: give it mode 700 or 750", filepath.Dir(socket), mode)
	}
	if old, err := os.Lstat(socket); err == nil && old.Mode()&os.ModeSocket != 0 {
		if live, err := net.Dial("unix", socket); err == nil {
			live.Close()
			return nil, fmt.Errorf("another program listens at %s", socket)
		}
		_ = os.Remove(socket) // Listen reports a failure
	}
	listener, err := net.Listen("unix", socket)
	if err == nil {
		if err = os.Chmod(socket, 0o660); err != nil {
			listener.Close()
		}
	}
	return listener, err
}
