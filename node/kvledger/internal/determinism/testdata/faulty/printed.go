package faulty

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"uuid"
)

type (
	post    struct{ Memo json.RawMessage }
	wrapper struct{ json.RawMessage }
)

func rawText(p post) string                        { return fmt.Sprintf("memo %s", p.Memo) } // want print differently
func rawDigits(p post) error                       { return refusef("memo %x", p.Memo) }     // want print differently
func rawPointer(p post) string                     { return fmt.Sprint(&p.Memo) }            // want print differently
func rawInField(p post) string                     { return fmt.Sprintf("%+v", p) }          // want print differently
func rawInMap(m map[string]json.RawMessage) string { return fmt.Sprint(m) }                  // want print differently
func promotedMethod(w wrapper) string              { return fmt.Sprint(w) }                  // want print differently
func typeOfRaw(list []json.RawMessage) string      { return fmt.Sprintf("%T", list) }        // want print differently
func site(u *url.URL) string                       { return fmt.Sprint(u) }                  // want print differently
func withoutMethodSoFar(h http.Header) string      { return fmt.Sprint(h) }                  // want print differently
func numErrors(all []*strconv.NumError) string     { return fmt.Sprint(all) }                // want a text of your own
func newID() uuid.UUID                             { return uuid.NewV7() }                   // want differs on each node

func rawAsStringer(p post) string {
	var s fmt.Stringer = p.Memo
	return s.String() // want print differently
}
