package faulty

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	. "strings"
	"unicode"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/service"
)

type op struct{ Claim *struct{ Name string } }

const taken = "the name %q is taken"

var letters = regexp.MustCompile(`^\p{L}+$`) // want Unicode

func refusef(format string, args ...any) error { return kvledger.Refusal(fmt.Sprintf(format, args...)) }

func quoted(name string) string                   { return fmt.Sprintf(taken, name) }                // want %+q
func quotedByHelper(name string) error            { return refusef("100%% of %-20.9[1]q", name) }    // want %+q
func quotedSecond(name string) error              { return refusef("%q is not %q", "a", name) }      // want %+q
func goSyntax(name string) string                 { return fmt.Sprintf("%#v", name) }                // want %+q
func quote(name string) string                    { return strconv.Quote(name) }                     // want %+q
func lower(name string) string                    { return ToLower(name) }                           // want Unicode
func hasLetter(name string) bool                  { return ContainsFunc(name, unicode.IsLetter) }    // want Unicode
func folding() *regexp.Regexp                     { return regexp.MustCompile(`(?si)k`) }            // want Unicode
func sendersPattern(p string)                     { regexp.MatchString(p, "a") }                     // want computed pattern
func sendersFormat(s string, n int) error         { return refusef(s+" costs %d", n) }               // want computed format
func errorText(err error) string                  { return err.Error() }                             // want text of an error
func printedError(err error) error                { return refusef("bad amount: %v", err) }          // want text of an error
func numError(e *strconv.NumError) error          { return refusef("bad amount: %v", e) }            // want text of an error
func unwrapped(err error) string                  { return fmt.Sprint(errors.Unwrap(err)) }          // want text of an error
func errorInList(all []error) string              { return fmt.Sprint(all) }                         // want release of Go
func innerPointer(x op) string                    { return fmt.Sprint(x) }                           // want address
func pointer(limit *uint64) error                 { return refusef("the limit is %d", limit) }       // want address
func function(f func()) string                    { return fmt.Sprint(f) }                           // want address
func privateNumber(x struct{ n *big.Int }) string { return fmt.Sprint(x) }                           // want address
func rejectsQuoted(name string) error             { return service.Reject(fmt.Errorf(taken, name)) } // want text of an error

func formatInVariable(name string, old bool) string {
	format := "%s"
	if old {
		format = "%q"
	}
	return fmt.Sprintf(format, name) // want %+q
}

func parse(s string) (uint64, error) {
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("the amount: %w", err)
	}
	return n, nil
}

func wrappedLibraryError(s string) error {
	_, err := parse(s)
	return kvledger.Refusal(err.Error()) // want text of an error
}

func quotedInError(name string) string {
	err := errors.New("bad: " + fmt.Sprintf("%q", name))
	return err.Error() // want text of an error
}

func reusedError(c *kvledger.Context, s string) {
	err := bank.Burn(c, c.Sender, 1)
	if err == nil {
		_, err = strconv.Atoi(s)
	}
	c.Emit("failed", err.Error()) // want text of an error
}

func recovered() (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = refusef("failed: %v", cause) // want text of a panic
		}
	}()
	return nil
}

func ownMint(c *kvledger.Context, name string) {
	const kind = "mint"
	c.Emit(kind, name) // want passes for a payment
}

func kindInVariable(c *kvledger.Context, sold bool) {
	kind := "gift"
	if sold {
		kind = "transfer" // want passes for a payment
	}
	c.Emit(kind)
}

func announce(c *kvledger.Context, kind string, to sign.PublicKey) { c.Emit(kind, to.String()) }

func kindByHelper(c *kvledger.Context)          { announce(c, "burn", c.Sender) } // want passes for a payment
func sendersKind(c *kvledger.Context, x op)     { c.Emit(x.Claim.Name) }          // want computed kind
func actionAsKind(c *kvledger.Context)          { c.Emit(c.Action) }              // want computed kind
func halfAKind(c *kvledger.Context, end string) { c.Emit("trans" + end) }         // want computed kind
func sendersPool(name string) bank.Pool         { return bank.Pool(name) }        // want method For

type withdrawal struct {
	Vault bank.Pool // want pool that the sender names
}

var vaultApp kvledger.App[struct{ Withdraw *withdrawal }]

func spreadValues(values []any) string                        { return fmt.Sprintf("%d %q", values...) } // want %+q
func emitAsValue(c *kvledger.Context) func(string, ...string) { return c.Emit }                          // want another name
func formattedKind(c *kvledger.Context, s string)             { c.Emit(fmt.Sprintf("%s", s)) }           // want computed kind

func errorAsAny(s string) string {
	_, err := strconv.Atoi(s)
	var cause any = err
	return fmt.Sprint(cause) // want text of an error
}

func kindInTable(c *kvledger.Context, i int) {
	kinds := []string{"gift", "mint"} // want passes for a payment
	c.Emit(kinds[i])
}

func kindInChangedTable(c *kvledger.Context, name string) {
	kinds := []string{"gift"}
	kinds[0] = name
	c.Emit(kinds[0]) // want computed kind
}

func numberedPool(id uint64) bank.Pool { return bank.Pool(fmt.Sprintf("loan/%d", id)) }
func paddedPool(id uint64) bank.Pool   { return bank.Pool(fmt.Sprintf("%064d", id)) }     // want method For
func namedPool(name string) bank.Pool  { return bank.Pool(fmt.Sprintf("loan/%s", name)) } // want method For

func explain(err error) error { return fmt.Errorf("the amount: %w", err) }

func sharesAHelper(s string) (string, string) {
	_, err := strconv.Atoi(s)
	first := explain(err).Error()      // want text of an error
	return first, explain(err).Error() // want text of an error
}
