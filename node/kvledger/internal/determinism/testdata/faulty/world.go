// Package faulty says in its comments what must be reported.
package faulty

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	crand "crypto/rand"
	"encoding/binary"
	"encoding/json"
	"math/bits"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"sync"
	"text/template"
	"time"
	"unsafe"

	"github.com/synodkit/synod/stm"
)

var started = time.Now() // want clock

func clockAsValue() func() time.Time    { return time.Now }               // want clock
func clockOfTx(tx *stm.Tx) time.Time    { return tx.Now() }               // want clock
func localDay(n int64) int              { return time.Unix(n, 0).Day() }  // want time zone
func local(t time.Time) time.Time       { return t.Local() }              // want time zone
func returnsLocal(n int64) time.Time    { return time.UnixMilli(n) }      // want time zone
func draw(n int64) int64                { return rand.N(n) }              // want differs on each node
func secret(b []byte)                   { crand.Read(b) }                 // want differs on each node
func environment() string               { return os.Getenv("FEE") }       // want this machine
func platform() bool                    { return runtime.GOOS == "js" }   // want this machine
func wordSize() int                     { return bits.UintSize }          // want processor
func size(n int) uintptr                { return unsafe.Sizeof(n) }       // want processor
func capacity(s []byte) int             { return cap(append(s, 1)) }      // want len instead of cap
func interest(d time.Duration) int64    { return int64(d.Hours() * 1.5) } // want floating point
func half[F ~float64](x F) F            { return x / 2 }                  // want floating point
func join(a, b string) string           { return filepath.Join(a, b) }    // want another machine
func isAddress(s string) bool           { return net.ParseIP(s) != nil }  // want release of Go
func escape(s string) string            { return template.JSEscaper(s) }  // want release of Go
func spawn(f func())                    { go f() }                        // want goroutine
func group(g *sync.WaitGroup, f func()) { g.Go(f) }                       // want in turn

func encode(name string) ([]byte, error) { return json.Marshal(name) }               // want release of Go
func native(b []byte) uint64             { return binary.NativeEndian.Uint64(b) }    // want processor
func reflectKeys(m any) []reflect.Value  { return reflect.ValueOf(m).MapKeys() }     // want random order
func newKey()                            { ecdsa.GenerateKey(elliptic.P256(), nil) } // want release of Go

func deadline(ctx context.Context) { ctx.Deadline() }                           // want clock
func zipf(r *rand.Rand) uint64     { return rand.NewZipf(r, 2, 1, 9).Uint64() } // want round differently

func midnight() time.Time {
	return time.Date(2000, 1, 1, 0, 0, 0, 0, time.Local).UTC() // want time zone
}

func nextMonth(n int64) int64 {
	t := time.Unix(n, 0) // want time zone
	return t.Add(time.Hour).AddDate(0, 1, 0).Unix()
}

func namedResult(n int64) (t time.Time) {
	t = time.Unix(n, 0) // want time zone
	return
}

func abbreviation(s string) int64 {
	t, _ := time.Parse(time.RFC1123, s) // want time zone
	return t.Unix()
}

func parsedOffset(s string) int64 {
	t, _ := time.Parse(time.RFC3339, s) // want time zone
	return t.AddDate(0, 6, 0).Unix()
}

func race(a, b chan int) {
	select { // want select
	case <-a:
	case <-b:
	}
}

func excuses() {
	//determinism:ok
	_ = time.Now() // want clock
	_ = time.Now() //determinism:ok it covers only its own line
	_ = time.Now() // want clock
	//determinism:ok it covers only the next line
	_ = time.Now()
	_, _ = time.Now(), "//determinism:ok a string is no comment" // want clock
}

func unsignedSeconds(d time.Duration) uint64 { return uint64(d.Seconds()) } // want floating point
