package core

import (
	"cmp"
	"fmt"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/node/testnet/spec"
)

func wallet() spec.Wallet {
	to := spec.Field{Name: "to", Kind: spec.Address, Help: "address that is paid, or the name of a key"}
	return spec.Wallet{
		Address:      func(key sign.PublicKey) string { return coin.AddressOf(key).String() },
		CheckAddress: func(text string) error { _, err := coin.ParseAddress(text); return err },
		Actions: []spec.Action{
			action(coin.Payment, "Pay coins to an account", "pays {to}", to),
			action(coin.Bond, "Turn coins into stake of the signing key, such as --from node4", "bonds"),
			action(coin.Unbond, "Turn stake of the signing key back into coins", "unbonds"),
		},
		Describe: describe,
		Load:     func(_, to string, _ uint64) spec.Args { return spec.Args{"to": to, "amount": "1"} },
	}
}

// actionName returns "" for evidence, which no user sends.
func actionName(kind coin.Kind) string {
	return map[coin.Kind]string{coin.Payment: "send", coin.Bond: "bond", coin.Unbond: "unbond"}[kind]
}

func action(kind coin.Kind, summary, verb string, fields ...spec.Field) spec.Action {
	return spec.Action{
		Name: actionName(kind), Summary: summary, Format: "{from} " + verb + " {amount}, fee {fee}, nonce {nonce}",
		Fields: append(fields,
			spec.Field{Name: "amount", Kind: spec.Number, Help: "how much", Example: "5"},
			spec.Field{Name: "fee", Kind: spec.Number, Help: "paid to the maker of the block", Default: fmt.Sprint(coin.FeeMin)},
		),
		Sign: func(r spec.Request) (_ []byte, err error) {
			t := coin.Transfer{Kind: kind, Amount: r.Args.Number("amount"), Fee: r.Args.Number("fee"), Nonce: r.Nonce}
			if kind == coin.Payment {
				t.To, err = coin.ParseAddress(r.Args["to"])
			}
			raw := coin.Sign(r.Key, r.Genesis, t).Bytes()
			_, invalid := coin.ParseTransaction(raw)
			return raw, cmp.Or(err, invalid)
		},
	}
}

func describe(raw []byte) (spec.Description, error) {
	t, err := coin.ParseTransaction(raw)
	if actionName(t.Kind) == "" {
		return spec.Description{Action: "evidence"}, err
	}
	args := spec.Args{"amount": fmt.Sprint(t.Amount), "fee": fmt.Sprint(t.Fee)}
	if t.Kind == coin.Payment {
		args["to"] = t.To.String()
	}
	return spec.Description{Action: actionName(t.Kind), From: coin.AddressOf(t.From).String(), Nonce: t.Nonce, Args: args}, err
}
