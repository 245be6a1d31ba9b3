package kvledger_test

import (
	"crypto/ed25519"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/internal/made"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
)

const (
	vectorsFile = "../../docs/vectors.json"

	vectorOrders kvledger.Table[vectorKey, vectorTree] = "orders"
)

type jsonObject = map[string]any

// vectorChain makes the vectors as a client in another language would, and checks each against the ledger.
type vectorChain struct {
	*kvledgertest.Chain[vectorOp]
	t      *testing.T
	app    kvledger.App[vectorOp]
	schema spec.Schema
}

func vectorApp() kvledger.App[vectorOp] {
	plain := bank(nil)
	return kvledger.App[vectorOp]{
		Name: "vectors", Rules: 1, Tables: []kvledger.Queryable{balances, vectorOrders}, Init: plain.Init, Charge: plain.Charge,
		Begin: func(c *kvledger.Context) error {
			vectorOrders.Set(c, vectorKey{"a\x00b", -2, [2]uint16{1, 256}, [2]byte{0, 9}}, vectorTree{Label: "x"})
			c.Emit("begun", fmt.Sprint(c.Height))
			return nil
		},
		Execute: func(c *kvledger.Context, x vectorOp) error {
			c.Emit("ran", c.Action)
			if x.Pay == nil {
				return nil
			}
			return plain.Execute(c, op{Pay: x.Pay})
		},
	}
}

// Run it with -rewrite after adding a vector. The existing ones must never change.
func TestPortableFormatsMatchTheVectors(t *testing.T) {
	v := vectorChain{t: t, app: vectorApp()}
	v.Chain = kvledgertest.New(t, v.app, funded(2))
	v.schema = v.app.Spec().Schema(v.State())
	file := jsonObject{
		"genesis": v.Genesis().Hash(), "seed": fmt.Sprintf("%x", key(0).Seed()), "address": key(0).Public(), "ledger": v.schema,
	}
	file["invalid"] = v.invalid()
	file["valid"] = v.valid()
	file["block"] = v.block()
	file["entries"] = []jsonObject{
		v.entry(0, fmt.Sprintf("%q", key(1).Public()), key(1).Public().String(), `"1000005"`),
		v.entry(1, `{"Market":"a\u0000b","Price":"-2","Serial":["1","256"],"Tag":"0009"}`,
			"6100ff620001"+"7ffffffffffffffe"+"0000000000000001"+"0000000000000100"+"0009", `{"Label":"x","Children":[]}`),
	}
	text := append(must(json.MarshalIndent(file, "", " ")), '\n')
	if made.Anew() {
		require.NoError(t, os.WriteFile(vectorsFile, text, 0o644))
	}
	require.JSONEq(t, string(must(os.ReadFile(vectorsFile))), string(text))
}

// sign returns the signed message and the transaction with all items but the signature.
func (v vectorChain) sign(items ...any) (message, tx []byte) {
	content := cbor.AppendArray(nil, len(items)+1)
	for _, item := range items {
		content = append(content, deterministic(item)...)
	}
	genesis := v.Genesis().Hash()
	length := binary.BigEndian.AppendUint64(nil, uint64(len(content)))
	message = slices.Concat([]byte("synod/sign/1\x00\x0bkvledger/tx\x00\x01"), genesis[:], length, content)
	seed := key(0).Seed()
	return message, cbor.AppendBytes(content, ed25519.Sign(ed25519.NewKeyFromSeed(seed[:]), message))
}

func (v vectorChain) encode(typeName, notation string) []byte {
	var value any
	require.NoError(v.t, json.Unmarshal([]byte(notation), &value))
	return schemaEncoder(v.schema.Types).encode(typeName, value)
}

func (v vectorChain) valid() (all []jsonObject) {
	for i, value := range vectorValues() {
		action := v.schema.Actions[slices.IndexFunc(v.schema.Actions, func(a spec.ActionSchema) bool { return a.Name == value.action })]
		args := v.encode(action.Type, value.args)
		e := kvledger.Envelope{Genesis: v.Genesis().Hash(), Key: key(0), Nonce: uint64(i), Fee: uint64(100 * i)}
		items := []any{0, key(0).Public(), e.Nonce, e.Fee, action.Name, args}
		if i%4 > 0 {
			e.Budget = uint32(i % 2 * 500)
			e.Expires = int64(i%4/2) * 5e9
			items = append(items, e.Budget, e.Expires)
		}
		message, tx := v.sign(items...)
		require.Equal(v.t, must(v.app.Sign(e, value.tx)), tx, value.args)
		all = append(all, jsonObject{
			"action": action.Name, "args": json.RawMessage(value.args), "args_hex": hex.EncodeToString(args),
			"nonce": e.Nonce, "fee": e.Fee, "budget": e.Budget, "expires": e.Expires,
			"message": hex.EncodeToString(message), "tx": hex.EncodeToString(tx), "id": chain.HashOf(tx), "receipt": must(v.Submit(tx)),
		})
	}
	return all
}

func (v vectorChain) invalid() (all []jsonObject) {
	to := key(1).Public()
	good := deterministic(jsonObject{"To": to, "Amount": 5})
	signed := func(action string, args []byte, limits ...any) []byte {
		_, tx := v.sign(append([]any{0, key(0).Public(), 0, 0, action, args}, limits...)...)
		return tx
	}
	forged := signed("pay", good)
	forged[len(forged)-40] ^= 1
	tagged := func(name string, value any) []byte {
		return signed("tagged", deterministic(map[any]any{"p": 0, -2: 0, "Kept": nil, name: value}))
	}
	for _, c := range []struct {
		why   string
		tx    []byte
		error string
	}{
		{"a missing field", signed("pay", deterministic(jsonObject{"To": to})), "field Amount is missing"},
		{"a name in lower case", signed("pay", deterministic(jsonObject{"to": to, "Amount": 5})), "field To is missing"},
		{"an unknown field", signed("pay", deterministic(jsonObject{"To": to, "Amount": 5, "Memo": 1})), `unknown field "Memo"`},
		{"a short address", signed("pay", deterministic(jsonObject{"To": to[:31], "Amount": 5})), "field To: 31 bytes, want 32"},
		{"a negative amount", signed("pay", deterministic(jsonObject{"To": to, "Amount": -5})), "field Amount:"},
		{"an integer that is not in its shortest form", signed("pay", slices.Concat(good[:len(good)-1], []byte{0x18, 5})), "field Amount:"},
		{"fields in alphabetical order", signed("pay", slices.Concat([]byte("\xa2\x66Amount\x05\x62To"), deterministic(to))), "canonical order"},
		{"a field that must be left out", tagged("memo", ""), "field memo is empty"},
		{"a nested field of another type", tagged("Inner", jsonObject{"memo": 1}), "field Inner: field memo:"},
		{"an unknown action", signed("Pay", good), "unknown action"},
		{"nine items without a limit", signed("pay", good, 0, 0), "neither a budget nor an expiry"},
		{"an expiry that has passed", signed("pay", good, 0, -1), "expired"},
		{"a byte after the end", append(signed("pay", good), 0), "malformed"},
		{"a changed signature", forged, "has not signed"},
	} {
		_, err := v.Submit(c.tx)
		require.ErrorContains(v.t, err, c.error, c.why)
		all = append(all, jsonObject{"why": c.why, "tx": hex.EncodeToString(c.tx), "error": c.error})
	}
	return all
}

func (v vectorChain) block() jsonObject {
	b := v.Block()
	results := must(kvledger.ResultsOf(b))
	require.Equal(v.t, chain.HashOf(b.Header.Bytes()), b.Header.Hash())
	return jsonObject{
		"header": hex.EncodeToString(b.Header.Bytes()), "hash": b.Header.Hash(), "body": hex.EncodeToString(b.Body), "root": v.State().Root(),
		"events": results.Events, "transactions": results.Transactions, "receipts": results.Receipts,
	}
}

func (v vectorChain) entry(table int, key, keyHex, value string) jsonObject {
	types := v.schema.TableTypes[table]
	ledger := v.app.Spec()
	query := types.Name + "@hex@/" + keyHex
	valueHex := hex.EncodeToString(v.encode(types.Value, value))
	proof := must(ledger.ProveQuery(v.State(), query))
	answer, _, err := ledger.VerifyQuery(v.Genesis(), v.Block(), query, proof)
	require.NoError(v.t, err)
	require.Equal(v.t, `"`+valueHex+`"`, answer)
	listing, _, err := ledger.Query(v.State(), types.Name+"@hex")
	require.NoError(v.t, err)
	require.Contains(v.t, listing, fmt.Sprintf(`{"key":%q,"value":%q}`, keyHex, valueHex))
	return jsonObject{
		"table": types.Name, "key": json.RawMessage(key), "key_hex": keyHex, "value": json.RawMessage(value), "value_hex": valueHex,
		"query": query, "proof": hex.EncodeToString(proof),
	}
}
