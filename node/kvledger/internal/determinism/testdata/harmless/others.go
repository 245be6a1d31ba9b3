// Package harmless holds near misses, none of which may be reported.
package harmless

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/big"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/service"
)

type (
	tree     struct{ Children []tree }
	terms    struct{ Fee uint64 }
	ownError struct{}
	keeper   struct{ terms terms }
)

var (
	limit    = big.NewInt(1e18)
	pattern  = regexp.MustCompile(`^[a-z\\p]\w*$`)
	encoding = base32.StdEncoding.WithPadding(base32.NoPadding)
	prices   = amounts{}
	defaults = terms{Fee: 1}
	errTaken = errors.New("taken")
	_        = func() bool { prices["site"] = 2; return true }()
)

func init()                    { register("name") }
func register(name string)     { prices[name] = 1e6 }
func (t *terms) fee() uint64   { return t.Fee }
func (t *terms) raise()        { t.Fee++ }
func (ownError) Error() string { return "own" }

func readsGlobal() uint64        { return defaults.fee() }
func bigOperand(n *big.Int) bool { return limit.Cmp(new(big.Int).Add(limit, n)) > 0 }
func matches(name string) bool   { return pattern.MatchString(name) }
func encodings(b []byte) string {
	return encoding.EncodeToString(b) + base64.StdEncoding.EncodeToString(b)
}

func changesClone(name string) {
	own := maps.Clone(prices)
	own[name]++
}

func changesCopy() terms {
	own := defaults
	own.raise()
	return own
}

func ownHash(b []byte) []byte {
	h := sha256.New()
	h.Write(b)
	return h.Sum(nil)
}

func (k *keeper) begin(c *kvledger.Context) error {
	own := k.terms
	own.raise()
	paid := 0
	pay := func(*kvledger.Context) { paid++ }
	pay(c)
	return c.Try(func() error { paid++; return nil })
}

func settingsInStruct() kvledger.App[terms] {
	k := &keeper{}
	k.terms.raise()
	return kvledger.App[terms]{Begin: k.begin}
}

func view(s kvledger.State) (height uint64) {
	s.View(func(c *kvledger.Context) error { height = uint64(c.Height); return nil })
	return height
}

func inUTC(n int64) time.Time           { return time.Unix(n, 0).UTC().Add(1.5 * 60 * time.Minute) }
func isDue(now time.Time, n int64) bool { return now.After(time.Unix(n, 0).Add(time.Hour)) }
func date(s string) (time.Time, error)  { return time.Parse(time.DateOnly, s) }
func seconds(d time.Duration) int64     { return int64(d.Seconds()) }
func seeded(seed uint64) int            { return rand.New(rand.NewPCG(seed, 2)).IntN(6) }

func instant(s string, now time.Time) (int64, error) {
	t, err := time.Parse(time.RFC3339, s)
	if err != nil || t.Before(now) {
		return 0, kvledger.Refusal("want a later time")
	}
	return t.Unix(), nil
}

func closedSets(name string) bool {
	return utf8.ValidString(name) && strings.ContainsFunc(strings.TrimSpace(name), unicode.IsControl) && name[0] <= unicode.MaxASCII
}

func prints(name string, n *big.Int, at time.Time) string {
	return fmt.Sprintf("%+q 5%%q %v %v %v %v %d", name, n, at, &tree{}, errTaken, n) + strconv.QuoteToASCII(name)
}

func quotesASCII(k sign.PublicKey, name string) string {
	return fmt.Sprintf("%q %s %q", k, name, "own")
}
func upperHex(b []byte) string                { return strings.ToUpper(hex.EncodeToString(b)) }
func typeOnly(p *int) string                  { return fmt.Sprintf("%T", p) }
func scans(s string) (n int)                  { fmt.Sscanf(s, "%d", &n); return n }
func lists(n *int, err error) []any           { return append([]any{errTaken.Error()}, n, err) }
func logs(name string, err error)             { slog.Info(fmt.Sprintf("%q", name), "error", err.Error()) }
func debugs(err error)                        { fmt.Fprintln(os.Stderr, err) }
func plainError(name string, err error) error { return fmt.Errorf("claiming %q: %w", name, err) }
func percent(emit func(string, ...string))    { emit("5% per day", ownError{}.Error()) }
func withoutBank(c *kvledger.Context)         { c.Emit("transfer") }

func validate(n int) error {
	if n < 0 {
		return fmt.Errorf("%d is negative: %w", n, errTaken)
	}
	return nil
}

func rejectsOwnError(n int) error {
	err := validate(n)
	if n == 0 {
		err = fmt.Errorf("again: %w", err)
	}
	return service.Reject(err)
}

func excused() {
	_ = time.Now() //determinism:ok only a metric gets it
	//determinism:ok the same
	_ = time.Now()
}

func days(d time.Duration) int { return int(d.Hours()) / 24 }

func sequence() func() int {
	last := 0
	return func() int {
		last++
		return last
	}
}

func twice(f func()) func(*kvledger.Context) { return func(*kvledger.Context) { f(); f() } }

func closuresOfOneBlock(c *kvledger.Context) (sum int) {
	next := sequence()
	twice(func() { sum += next() })(c)
	return sum
}
