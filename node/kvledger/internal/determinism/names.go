package determinism

import (
	"go/ast"
	"go/types"
	"strings"
)

// Each of these continues a sentence that begins with the fault.
const (
	clock    = "reads this machine's clock: use Context.Time, or service.Now in a service"
	zone     = "uses this machine's time zone: call UTC on the result, or pass time.UTC, as to ParseInLocation"
	random   = "differs on each node: derive the value from the state or the transaction"
	machine  = "depends on this machine: put the value into the genesis or a transaction"
	layout   = "depends on the processor or the compiler: use types of a fixed size, and len instead of cap"
	platform = "cannot be checked, and may differ between machines: use the same Go code in every build"
	task     = "runs in an order that differs on each node: do the work in turn"
	mapOrder = "has a random order: use slices.Sorted(maps.Keys(m)), or SortedFunc with bytes.Compare for addresses"
	ties     = "may order equal items differently in another release of Go: use the stable form, or compare all fields"
	tables   = "depends on the Unicode tables, which grow with Go: compare with ASCII ranges"
	quoting  = "depends on the Unicode tables, which grow with Go: use %+q or strconv.QuoteToASCII"
	library  = "may have other results on another machine or release of Go: use typed arguments and tables, or code of your own"
	floats   = "may round differently on another processor: use integers or big.Int"
)

// steadyPackages are the standard packages whose results a specification or Go's own tests fix, apart from
// the names that faultOf knows. All others are reported, and so is each package that a later Go adds.
const steadyPackages = `bufio bytes cmp container/* context embed errors fmt io io/fs iter log log/slog maps path
	reflect regexp slices sort strconv strings sync sync/atomic time unicode/utf8 unicode/utf16 unique
	crypto crypto/aes crypto/cipher crypto/ed25519 crypto/elliptic crypto/hkdf crypto/hmac crypto/md5 crypto/pbkdf2
	crypto/sha1 crypto/sha256 crypto/sha3 crypto/sha512 crypto/subtle
	encoding encoding/ascii85 encoding/base32 encoding/base64 encoding/binary encoding/csv encoding/hex
	hash hash/adler32 hash/crc32 hash/crc64 hash/fnv math math/big math/bits math/rand math/rand/v2`

// harmlessNames are the exceptions within packages that are reported.
const harmlessNames = `unicode.IsSpace unicode.IsControl unicode.ASCII_Hex_Digit os.Stdout os.Stderr
	crypto/ecdsa.Verify* crypto/ecdsa.ParseUncompressedPublicKey crypto/rsa.Verify* uuid.UUID.String`

// isUnsteady reports whether a package is a standard one whose results may change. It accepts nil.
func (p *program) isUnsteady(pkg *types.Package) bool {
	return pkg != nil && p.standard[pkg.Path()] && !isAny(pkg.Path(), steadyPackages)
}

// faultOf returns why a function, a variable or a constant may differ between nodes, or nothing.
func faultOf(name string) string {
	switch {
	case isAnyOf(name, "time", "Now Since Until After AfterFunc Tick NewTimer NewTicker Sleep"),
		isAnyOf(name, "context", "WithTimeout* WithDeadline* Context.Deadline"),
		isAnyOf(name, synod+"/env", "Now ClockOf Clock.* Time Reached Sleep NewTimer WithTimeout"),
		name == synod+"/stm.Tx.Now":
		return clock
	case isAnyOf(name, "time", "Local Unix* Parse LoadLocation Time.Local Time.Unmarshal* Time.GobDecode"):
		return zone
	case isGlobalRandomness(name),
		isAny(name, "crypto/rand.* hash/maphash.* uuid.New* crypto/ed25519.GenerateKey crypto/elliptic.GenerateKey"),
		name == "crypto/cipher.NewGCMWithRandomNonce",
		isAnyOf(name, "github.com/google/uuid", "New NewString NewRandom NewUUID NewV6 NewV7"),
		isAnyOf(name, synod+"/env", "Rand Choose Fault"):
		return random
	case isAny(name, "math/rand.NewZipf math/rand/v2.NewZipf"):
		return floats
	case isAny(name, "os.* os/* runtime.* runtime/* syscall.* flag.* fmt.Scan* golang.org/x/sys/*"),
		isAny(name, "net.Dial* net.Listen* net.Lookup* net.Resolve* net.Interface* net/http.*"):
		return machine
	case isAny(name, "cap unsafe.* strconv.IntSize math/bits.UintSize encoding/binary.NativeEndian math/big.Int.Bits math/big.Int.SetBits"),
		isAny(name, "bytes.Buffer.Cap bytes.Buffer.Available strings.Builder.Cap"),
		isAnyOf(name, "reflect.Value", "Cap Pointer UnsafeAddr UnsafePointer"),
		name == "reflect.Type.Size":
		return layout
	case isAny(name, "sync.WaitGroup.Go context.AfterFunc reflect.Select golang.org/x/sync/errgroup.Group.*"),
		isAny(name, synod+"/registry.Scope.Go* "+synod+"/env.AfterFunc"):
		return task
	case isAnyOf(name, "maps", "Keys Values All DeleteFunc EqualFunc"),
		isAnyOf(name, "golang.org/x/exp/maps", "Keys Values DeleteFunc EqualFunc"),
		isAnyOf(name, "reflect.Value", "MapKeys MapRange Seq Seq2"),
		name == "sync.Map.Range":
		return mapOrder
	case isAny(name, "sort.Slice sort.Sort slices.SortFunc slices.SortedFunc golang.org/x/exp/slices.SortFunc"):
		return ties
	case isAny(name, "unicode.* golang.org/x/text/* golang.org/x/net/idna.* strconv.IsPrint strconv.IsGraphic"),
		isAnyOf(name, "strings", caseFunctions),
		isAnyOf(name, "bytes", caseFunctions):
		return tables
	case isAnyOf(name, "strconv", "Quote QuoteRune QuoteToGraphic QuoteRuneToGraphic"),
		isAnyOf(name, "strconv", "AppendQuote AppendQuoteRune AppendQuoteToGraphic AppendQuoteRuneToGraphic"):
		return quoting
	}
	return ""
}

const caseFunctions = "ToLower* ToUpper* ToTitle* Title EqualFold"

// isGlobalRandomness leaves out the methods of a generator, whose results its seed fixes.
func isGlobalRandomness(name string) bool {
	const draws = "Int* Uint* N Float* NormFloat64 ExpFloat64 Perm Shuffle Read Seed"
	return isAnyOf(name, "math/rand", draws) || isAnyOf(name, "math/rand/v2", draws) || isAnyOf(name, "golang.org/x/exp/rand", draws)
}

func (c *checker) checkName(id *ast.Ident) {
	name := c.name(id)
	if c.info.Uses[id] == nil || name == "" || isAny(name, harmlessNames) {
		return
	}
	why := faultOf(name)
	switch o := c.object(id).(type) {
	case *types.TypeName:
		if name != "unsafe.Pointer" {
			return
		}
	case *types.Const:
		if !isAny(name, "runtime.* unicode.Version strconv.IntSize math/bits.UintSize os.Path*") {
			return
		}
	case *types.Func, *types.Var:
		if why == "" && c.isUnsteady(o.Pkg()) {
			why = library
		}
	}
	if call := c.callOf(id); why != "" && (call == nil || !c.isHarmless(call, name, why)) {
		c.report(id, name, why)
	}
}

// isHarmless reports whether the arguments of a call, or the use of its result, rule out its fault.
func (c *checker) isHarmless(call *ast.CallExpr, name, why string) bool {
	switch why {
	case zone:
		return c.ignoresZone(call, name)
	case mapOrder:
		return c.ignoresOrder(call, name)
	case ties:
		return c.keySorts[call] || c.sortedList(call, "") != nil
	case tables:
		return strings.HasPrefix(name, "strings.") && all(call.Args, c.isASCII)
	case quoting:
		return c.isASCII(call.Args[len(call.Args)-1])
	}
	return false
}

func all[T any](list []T, holds func(T) bool) bool {
	for _, x := range list {
		if !holds(x) {
			return false
		}
	}
	return true
}
