package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	codectypes "github.com/cosmos/cosmos-sdk/codec/types"
	"github.com/cosmos/cosmos-sdk/crypto/keys/secp256k1"
	sdk "github.com/cosmos/cosmos-sdk/types"
	"github.com/cosmos/cosmos-sdk/types/tx"
	"github.com/cosmos/cosmos-sdk/types/tx/signing"
	bank "github.com/cosmos/cosmos-sdk/x/bank/types"
)

const chainID, denom = "bench", "stake"

func recipient() string { return sdk.AccAddress("the only recipient..").String() }

func addressOf(key *secp256k1.PrivKey) string { return sdk.AccAddress(key.PubKey().Address()).String() }

func command(ctx context.Context, program string, args ...string) error {
	if output, err := exec.CommandContext(ctx, program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %q: %w\n%s", program, args, err, output)
	}
	return nil
}

// prepare writes a network to dir/template, with a funded account for each sample and each client.
// It returns the transactions of each account.
func (o options) prepare(ctx context.Context, dir string) ([][][]byte, error) {
	type funding struct {
		Address string    `json:"address"`
		Coins   sdk.Coins `json:"coins"`
	}
	keys := map[string]*secp256k1.PrivKey{}
	var funds []funding
	for range o.samples + o.clients {
		key := secp256k1.GenPrivKey()
		keys[addressOf(key)], funds = key, append(funds, funding{addressOf(key), sdk.Coins{sdk.NewInt64Coin(denom, 1e9)}})
	}
	template, list := filepath.Join(dir, "template"), filepath.Join(dir, "accounts.json")
	raw, err := json.Marshal(funds)
	err = errors.Join(err, os.WriteFile(list, raw, 0o600), command(ctx, o.node, "init", "--binary", o.app, "--home", template,
		"--validators", fmt.Sprint(validators), "--chain-id", chainID, "--port", fmt.Sprint(o.port)))
	if err == nil {
		err = command(ctx, o.app, "genesis", "bulk-add-genesis-account", list, "--home", nodePath(template, 0, ""))
	}
	if err == nil {
		raw, err = os.ReadFile(nodePath(template, 0, "config/genesis.json"))
	}
	for i := 1; err == nil && i < validators; i++ {
		err = os.WriteFile(nodePath(template, i, "config/genesis.json"), raw, 0o600)
	}
	if err != nil {
		return nil, err
	}
	return o.signAll(raw, keys)
}

func (o options) signAll(genesis []byte, keys map[string]*secp256k1.PrivKey) (all [][][]byte, err error) {
	var doc struct {
		State struct {
			Auth struct {
				Accounts []struct {
					Address string
					Number  uint64 `json:"account_number,string"`
				}
			}
		} `json:"app_state"`
	}
	err = json.Unmarshal(genesis, &doc)
	for _, account := range doc.State.Auth.Accounts {
		if key := keys[account.Address]; key != nil {
			txs := make([][]byte, o.sends)
			for i := 0; err == nil && i < len(txs); i++ {
				txs[i], err = signSend(key, account.Number, uint64(i))
			}
			all = append(all, txs)
		}
	}
	return all, err
}

// signSend returns a transaction that pays the recipient one coin.
func signSend(key *secp256k1.PrivKey, account, sequence uint64) ([]byte, error) {
	send := &bank.MsgSend{FromAddress: addressOf(key), ToAddress: recipient(), Amount: sdk.Coins{sdk.NewInt64Coin(denom, 1)}}
	message, err1 := codectypes.NewAnyWithValue(send)
	public, err2 := codectypes.NewAnyWithValue(key.PubKey())
	direct := &tx.ModeInfo{Sum: &tx.ModeInfo_Single_{Single: &tx.ModeInfo_Single{Mode: signing.SignMode_SIGN_MODE_DIRECT}}}
	signers := []*tx.SignerInfo{{PublicKey: public, ModeInfo: direct, Sequence: sequence}}
	body, err3 := (&tx.TxBody{Messages: []*codectypes.Any{message}}).Marshal()
	auth, err4 := (&tx.AuthInfo{SignerInfos: signers, Fee: &tx.Fee{GasLimit: 200_000}}).Marshal()
	content, err5 := (&tx.SignDoc{BodyBytes: body, AuthInfoBytes: auth, ChainId: chainID, AccountNumber: account}).Marshal()
	signature, err6 := key.Sign(content)
	if err := errors.Join(err1, err2, err3, err4, err5, err6); err != nil {
		return nil, err
	}
	return (&tx.TxRaw{BodyBytes: body, AuthInfoBytes: auth, Signatures: [][]byte{signature}}).Marshal()
}
