package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/payment"
	"github.com/synodkit/synod/internal/textfile"
	"github.com/synodkit/synod/node/testnet/spec"
)

func (p *program) newSign(name string, action spec.Action) *cobra.Command {
	var url string
	var nonce uint64
	cmd := &cobra.Command{Use: name, Short: "Print a signed transaction as JSON, for tx submit or POST /tx", Args: noArguments}
	cmd.Long = cmd.Short + "\n\nSubmit it before you sign the next. Otherwise both get the same nonce, and only one of them runs."
	nodeFlag(cmd, &url)
	cmd.Flags().Bool("json", true, "has no effect: the output is always JSON")
	cmd.Flags().Uint64Var(&nonce, "nonce", 0, "sign offline with this nonce (default: ask --node)")
	flags := p.draftFlags(cmd, action)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if cmd.Flags().Changed("nonce") {
			url = ""
		}
		w, d, err := flags.draft(cmd.Context(), url)
		if err == nil && !cmd.Flags().Changed("nonce") {
			var account api.Account
			account, err = askAccount(cmd.Context(), cmp.Or(w.Dir, "."), url, d.From.Address)
			nonce = account.Next
		}
		if err == nil {
			err = checkRecipients(cmd.Context(), w, d, url)
		}
		if err != nil {
			return err
		}
		raw, err := d.Sign(nonce)
		if err != nil {
			return err
		}
		return json.NewEncoder(p.stdout).Encode(api.NewSigned(raw))
	}
	return cmd
}

// checkRecipients asks the node at url, unless url is empty.
func checkRecipients(ctx context.Context, w folder.Wallet, d folder.Draft, url string) error {
	if url == "" {
		return cmp.Or(w.CheckRecipients(ctx, nil, d))
	}
	return withNode(url, func(n *api.Client) error { return cmp.Or(w.CheckRecipients(ctx, n, d)) })
}

func (p *program) newSubmit() *cobra.Command {
	var o sendOptions
	cmd := &cobra.Command{
		Use: "submit [FILE | JSON | HEX]", Short: "Submit a signed transaction, by default from standard input", Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			raw, err := awaitInput(cmd.Context(), "the transaction", func() ([]byte, error) {
				return readSigned(append(args, "-")[0], cmd.InOrStdin())
			})
			if err != nil {
				return err
			}
			return withNode(o.node, func(n *api.Client) error {
				if o.retried, err = submitSigned(cmd.Context(), n, raw); err != nil {
					return err
				}
				return p.follow(cmd.Context(), n, o, raw)
			})
		},
	}
	o.flags(cmd)
	namesFlag(cmd, p.app, &o.home)
	return cmd
}

// submitSigned gives a transaction to n. found reports that the request has failed, but that the node
// has the transaction all the same.
func submitSigned(ctx context.Context, n *api.Client, raw []byte) (found bool, _ error) {
	_, err := n.Submit(ctx, raw)
	if err == nil {
		return false, nil
	}
	id := chain.HashOf(raw)
	known, _ := n.Tx(ctx, id) // if this fails, the first error stands
	if known.Stage == api.Included || known.Retrying {
		return true, nil
	}
	if !api.MayHaveArrived(err) {
		return false, fmt.Errorf("%w%s", err, unsearched(known))
	}
	// With status 503 the node says that it has not stored the transaction, so its copy may be a peer's.
	held := known.Stage == api.Pending || known.Stage == api.Queued
	if held && !payment.HasStatus(err, http.StatusServiceUnavailable) {
		return true, nil
	}
	return false, fmt.Errorf("%w; the payment may have been made: check transaction %v with tx show, "+
		"or submit it again, which is always safe%s", err, id, unsearched(known))
}

func readSigned(source string, in io.Reader) ([]byte, error) {
	if source != "-" {
		switch f, err := os.Open(source); {
		case err == nil:
			defer f.Close()
			in = f
		case strings.HasPrefix(source, "{"), strings.Trim(source, "0123456789abcdefABCDEFx") == "":
			in = strings.NewReader(source)
		default:
			return nil, err
		}
	}
	raw, err := io.ReadAll(io.LimitReader(in, api.SignedBytesMax+1))
	if len(raw) > api.SignedBytesMax {
		return nil, fmt.Errorf("a signed transaction of more than %d bytes", api.SignedBytesMax)
	}
	text, textErr := textfile.Decode(raw)
	if err := cmp.Or(err, textErr); err != nil {
		return nil, err
	}
	trimmed := bytes.TrimSpace(text)
	if bytes.HasPrefix(trimmed, []byte("{")) {
		return api.ParseSigned(text)
	}
	return api.Signed{Tx: string(trimmed)}.Bytes()
}
