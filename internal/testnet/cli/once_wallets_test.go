package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/client"
	"github.com/synodkit/synod/node/kvledger/js"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store/pebble"
)

// wallet is a program that pays one token to each payee in turn. It prints paidLine after each, and ends at an error.
type wallet struct {
	name, account string
	program       []string // takes the rules, directory, account, URL and fee, and then names and payees
}

const paidLine = "it is paid"

// WalletMark names the wallet that a process of this test binary is to be.
const WalletMark = "SYNOD_TEST_WALLET"

func (w wallet) process(ctx context.Context, n giftNetwork, url string, fee int) *exec.Cmd {
	cmd := exec.CommandContext(ctx, w.program[0], w.program[1:]...)
	cmd.Args = append(cmd.Args, fmt.Sprint(n.rules), filepath.Join(n.dir, "net"), w.account, url, strconv.Itoa(fee))
	cmd.Env = append(os.Environ(), WalletMark+"="+w.name, "NODE_EXTRA_CA_CERTS=") // Node would parse them at each start
	return cmd
}

func wallets(t *testing.T) []wallet {
	all := []wallet{{"command", "alice", os.Args[:1]}, {"Go", "bob", os.Args[:1]}}
	if exec.CommandContext(t.Context(), "node", "-e", "process.exit(+(parseInt(process.versions.node) < 26))").Run() != nil {
		t.Run("JavaScript", func(t *testing.T) { t.Skip("needs Node.js 26") })
		return all
	}
	return append(all, wallet{"JavaScript", "carol", []string{"node", writeScript(t)}})
}

// payScript has its own fetch, because loading Node's takes longer than a payment.
const payScript = `
import * as fs from "node:fs";
import { createRequire } from "node:module";
import { text } from "node:stream/consumers";
import { connect, keyFromSeed } from "./synod.js";
const [dir, account, url, fee, ...payments] = process.argv.slice(3);
const file = (name) => dir + "/js-" + encodeURIComponent(name);
const journal = {
  getItem: (name) => fs.existsSync(file(name)) ? fs.readFileSync(file(name), "utf8") : null,
  setItem(name, value) {
    fs.writeFileSync(file("new"), value);
    fs.renameSync(file("new"), file(name));
  },
  removeItem: (name) => fs.rmSync(file(name), { force: true }),
};
const { request } = createRequire(import.meta.url)("node:http");
const fetch = (url, options) => new Promise((resolve, reject) => {
  const answer = (r) => resolve({ status: r.statusCode, ok: r.statusCode < 300, text: () => text(r) });
  request(url, options, answer).on("error", reject).end(options.body);
});
const key = await keyFromSeed(fs.readFileSync(dir + "/accounts/" + account + ".key", "utf8"));
const client = await connect(url, { journal, fetch, poll: 50 });
while (payments.length > 0) {
  const [id, To] = payments.splice(0, 2);
  await client.send(key, "send", { To, Amount: 1n }, { id, fee });
  fs.writeSync(1, "` + paidLine + `\n");
}
process.exit(0);
`

func writeScript(t *testing.T) string {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, js.Files()))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "package.json"), []byte(`{"type": "module"}`), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "pay.js"), []byte(payScript), 0o600))
	return filepath.Join(dir, "pay.js")
}

// RunWallet is the program of the wallets that are written in Go. Only files last from one payment to the next.
func RunWallet(ctx context.Context, kind string, args []string) error {
	for payment := range slices.Chunk(args[5:], 2) {
		if err := payOnce(ctx, kind, args, payment[0], payment[1]); err != nil {
			return err
		}
		fmt.Println(paidLine)
	}
	return nil
}

func payOnce(ctx context.Context, kind string, args []string, name, to string) error {
	rules, err := strconv.ParseUint(args[0], 10, 32)
	if err != nil {
		return err
	}
	release := gifts(uint32(rules)).Next()
	dir, account, url, fee := args[1], args[2], args[3], args[4]
	if kind == "command" {
		a, err := app.New(release.Spec())
		if err != nil {
			return err
		}
		line := []string{"tx", "send", "--home", dir, "--node", url, "--from", account, "--to", to, "--amount", "1", "--fee", fee, "--payment-id", name}
		return Run(ctx, a, line, os.Stdout, os.Stderr)
	}
	var e kvledger.Envelope
	g := gift{Amount: 1}
	if e.Key, err = home.ReadKey(home.AccountFile(dir, account)); err != nil {
		return err
	}
	if e.Fee, err = strconv.ParseUint(fee, 10, 64); err != nil {
		return err
	}
	if err := g.To.UnmarshalText([]byte(to)); err != nil {
		return err
	}
	c, err := client.New(url)
	if err != nil {
		return err
	}
	defer c.Close()
	done := errors.New("done")
	err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		journal, err := pebble.Open(s, filepath.Join(dir, "go-journal"), pebble.Config{})
		if err != nil {
			return err
		}
		if _, err := client.SendOnce(ctx, c, journal, name, release, e, g); err != nil {
			return err
		}
		return done
	})
	if errors.Is(err, done) {
		return nil
	}
	return err
}
