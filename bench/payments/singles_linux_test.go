package payments

import (
	"cmp"
	"fmt"
	"sync"
	"time"
)

// paySingly sends each payment in a request of its own. The payments are due at even intervals, so
// they arrive together only if the nodes fall behind.
func paySingly(net *network) {
	bodies := make([][]byte, *singles)
	for i := range bodies {
		bodies[i] = fmt.Appendf(nil, `{"tx": %q}`, net.sign(i%senders, i%accounts))
	}
	net.measurePayments("single", func() {
		began := time.Now()
		errs := make([]error, senders)
		var wallets sync.WaitGroup
		for sender := range senders {
			wallets.Go(func() {
				for i := sender; i < len(bodies) && errs[sender] == nil; i += senders {
					due := began.Add(time.Duration(i) * time.Second / time.Duration(*rate))
					time.Sleep(time.Until(due))
					errs[sender] = net.nodes[sender%validators].call("POST", "/tx", bodies[i], new(struct{}))
				}
			})
		}
		wallets.Wait()
		check(net.b, cmp.Or(errs...))
	})
}
