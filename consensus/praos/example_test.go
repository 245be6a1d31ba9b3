package praos_test

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/praos"
	"github.com/synodkit/synod/consensus/praos/kes"
)

// The validator's own key stays offline. It certifies an evolving key, which the node stores, and
// which signs the blocks of one period after another.
func ExampleCertify() {
	genesis, issuer := chain.HashOf([]byte("genesis")), sign.KeyFromSeed([32]byte{1})
	key := kes.NewKey([32]byte{2}) // a real seed is random
	certificate := praos.Certify(genesis, issuer, key.Public(), 0, 0)

	if err := key.Evolve(3); err != nil {
		fmt.Println(err)
		return
	}
	stored, err := kes.ParseKey(key.Bytes())
	if err != nil {
		fmt.Println(err)
		return
	}
	header := []byte("a header")
	signature := stored.Sign(header)
	fmt.Println("valid in period 3:", kes.Verify(certificate.Key, 3, header, signature))
	fmt.Println("valid in period 2:", kes.Verify(certificate.Key, 2, header, signature))
	// Output:
	// valid in period 3: true
	// valid in period 2: false
}
