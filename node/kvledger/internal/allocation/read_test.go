package allocation

import (
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"github.com/synodkit/synod/chain/sign"
)

type key = sign.PublicKey

var (
	alice, bob    = key{0xaa}, key{0xbb}
	first, second = key{1, 0x1f}, key{2} // the validators; the first begins like a group of three digits
)

var keyNames = strings.NewReplacer("$a", alice.String(), "$A", strings.ToUpper(alice.String()), "$b", bob.String(),
	"$1", first.String(), "$2", second.String())

func expand(text string) []byte { return []byte(keyNames.Replace(text)) }

func read(raw []byte) (balances map[key]uint64, owners map[key]key, err error) {
	balances = map[key]uint64{}
	content, err := Read(raw, []key{first, second}, func(k key, n uint64) { balances[k] = n })
	return balances, content.Owners, err
}

// A genesis may hold any of these files, so none may ever be removed from the list.
var accepted = []string{
	"$a,1000000\n$b,5",
	"\ufeffHolder,Amount\r\n0x$A,1000000\r\n$b,5\r\n\r\n",
	"sep=;\nAirdrop, final;;\n;;\nName;BALANCE;Address\n\"Doe; J.\";1.000.000,00;$a\n;;\nM\xfcller;5;$b;;\n",
	"$a;1000000,0\r$b;5,0\r",
	"\"holder\", \"amount\"\n# founders, first\n\"$a\", \"1,000,000\"\n $b , 5 \n",
	"note\taccount\ttokens\n\t$a\t1\u202f000\u202f000\nx\t$b\t5\n",
	"#,holder,amount\n# 1,$a,1_000_000\n#2,$b,+5\n",
	"$a   1'000'000\n$b   5\n",
	`{"$a": 1000000, "$b": "5"}`,
	`[{"Address": "$A", "note": {"amount": 1}, "AMOUNT": 1000000.0}, {"amount": 5, "holder": "$b", "validator": null}]`,
	`{"Balances": {"$a": "1,000,000", "$b": 5}, "Owners": null}`,
}

func TestPortableFiles(t *testing.T) {
	for _, text := range accepted {
		saved := [][]byte{expand(text), expand("\ufeff\ufeff" + text)}
		for _, order := range []unicode.Endianness{unicode.LittleEndian, unicode.BigEndian} {
			wide, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().Bytes(expand(text))
			require.NoError(t, err)
			saved = append(saved, wide, wide[2:]) // also without the mark
		}
		for _, raw := range saved {
			balances, owners, err := read(raw)
			require.NoError(t, err, text)
			require.Equal(t, map[key]uint64{alice: 1_000_000, bob: 5}, balances, text)
			require.Empty(t, owners)
		}
	}
}

// The reader is a consensus rule, and rests on libraries. This pins its verdict on the files that are
// one edit away from an accepted one.
func TestPortableVerdicts(t *testing.T) {
	digest := sha256.New()
	edits := append(strings.Split("01.,;|_'\"#+-e\\{[ \t\r\n\x00\xff\u00a0\u2019", ""), "")
	for _, text := range slices.Concat(accepted, []string{"$a,1\n$b,0,$1 $2", `{"$a":1,"owners":{"$1":"$b","$2":"$a"}}`}) {
		for i := range len(text) {
			for _, edit := range edits {
				for _, rest := range []string{text[i:], text[i+1:]} {
					edited := text[:i] + edit + rest
					if balances, owners, err := read(expand(edited)); err == nil {
						fmt.Fprintln(digest, edited, balances, owners)
					}
				}
			}
		}
	}
	require.Equal(t, "ceae4b02fa4a6796550fd4b4dd44560b39ae2dcb1f456cd3c5834d506248c594", fmt.Sprintf("%x", digest.Sum(nil)))
}

func TestAmountsThatAreNotAmbiguous(t *testing.T) {
	for text, want := range map[string]uint64{
		"$a;100,000,000":             100_000_000,
		"holder;amount;x\n$a;1;000":  1, // a semicolon marks no thousands
		"holder,amount,x\n$a,1,2024": 1,
		"holder,amount,x\n$a,1,.5":   1,
	} {
		balances, _, err := read(expand(text))
		require.NoError(t, err, text)
		require.Equal(t, want, balances[alice], text)
	}
}

func TestOwners(t *testing.T) {
	for _, text := range []string{
		"$a,18446744073709551615\n$b,0,$1 $2",
		"validator;holder;amount\n;$a;18446744073709551615\n$1 $2;$b;0",
		`{"owners": {"$1": "$b", "$2": "$b"}, "balances": [{"holder": "$a", "amount": 18446744073709551615}]}`,
	} {
		balances, owners, err := read(expand(text))
		require.NoError(t, err, text)
		require.Equal(t, uint64(math.MaxUint64), balances[alice])
		require.Equal(t, map[key]key{first: bob, second: bob}, owners)
	}
}

func TestMistakesHaveTheirPlace(t *testing.T) {
	for text, want := range map[string]string{
		"$a,1\n\n$b,2\n0x$A,1":             "line 4: holder $a is repeated from line 1",
		"$a;1,000":                         `line 1: the amount "1,000" is ambiguous`,
		"$a,1.000":                         `line 1: the amount "1.000" is ambiguous`,
		"$a,1,000":                         `line 1: the amount "1" is ambiguous`,
		"holder,amount,note\n$a,1,000":     `line 2: the amount "1" is ambiguous`,
		"holder,amount\n$a,1,x,y":          "line 2: the row has 4 cells",
		"$a;1,23457E+11":                   "has an exponent",
		"holder,amount,note\n$a,+1,000":    "is ambiguous",
		"holder,amount,x\n$a,1,000 SYN":    "is ambiguous",
		"holder amount x\n$a 1 000,00":     "is ambiguous",
		"holder,amount,x\n$a,1 000,50":     "is ambiguous",
		"$a;1,0000":                        "is ambiguous",
		"$a;0.000.001":                     "not a whole number",
		"to,amount,x\n$a,1,\"\n$b,2,\"":    "line 2: a quoted cell",
		"$a;.500":                          "is ambiguous",
		"$a;1000,000,000":                  "not a whole number",
		"holder,amount,x\n$a,2,5":          "is ambiguous",
		"holder,amount,x\n$a,,5":           `line 2: the amount "" is missing`,
		"holder,address,amount\n$a,$b,1":   `line 1: the columns "holder" and "address"`,
		"$a":                               "line 1: the file begins",
		" \n":                              "the file begins",
		"$a,1.5":                           "not a whole number",
		"$a,-1":                            "not a whole number",
		"$a;1,00,0":                        "not a whole number",
		"$a,18446744073709551616":          "exceeds the limit",
		"$a,1\n$b,":                        `line 2: the amount "" is missing`,
		"$a,1\n#N/A,2":                     `line 2: "#N/A" is no public key`,
		"$a,1\n$b,\"2":                     "line 2",
		"\nf$a,1\n$b,2":                    "line 2: the file begins",
		"$a;1\nholder,amount\n$b,2":        "line 2: ",
		"holder,amount,balance\n$a,1,2":    `line 1: the columns "amount" and "balance"`,
		"holder,amount\n":                  "names no holder",
		"PK\x03\x04":                       "save the sheet as CSV",
		"$a,1,$1":                          "validator $2 has no owner",
		"$a,1,$b":                          "line 1: key $b is no validator",
		"$a,1,$1\n$b,1,$1":                 "line 2: validator $1 has the owner $a",
		"{\"$a\": 1,\n \"$A\": 1}":         "line 2, column 2: holder $a is repeated from line 1, column 2",
		`[{"amount": 1, "Amount": 2}]`:     `line 1, column 16: the field "Amount" repeats`,
		`{"balances": [], "Balances": []}`: "a second time",
		`{"$a": 1, "owner": {}}`:           `"owner" is unknown`,
		`[{"holder": "$a", "amont": 1}]`:   `line 1, column 2: the amount "" is missing`,
		`{"$a": 1e+21}`:                    "has an exponent",
		`["$a", 1]`:                        "line 1, column 2: want an object",
		"$a,1.":                            "not a whole number",
		"$a,1\n" + key{}.String() + ",2":   "not all of them 0",
		`{"$a": [1]}`:                      "want a string or a number",
		"{\"$a\": 1}\n{\"$b\": 1}":         "line 2, column 1: ",
		`{"$a": 1`:                         "line 1, column 70: ",
	} {
		_, _, err := read(expand(text))
		assert.ErrorContains(t, err, string(expand(want)), text)
	}
}

func FuzzRead(f *testing.F) {
	for _, text := range accepted {
		f.Add(expand(text))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		seen := map[key]bool{}
		_, err := Read(raw, nil, func(k key, _ uint64) {
			require.False(t, seen[k])
			seen[k] = true
		})
		require.True(t, err != nil || len(seen) > 0)
	})
}
