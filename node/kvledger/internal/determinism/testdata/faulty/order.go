package faulty

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"sort"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
)

type (
	amounts map[string]uint64
	bid     struct {
		Price, Time uint64
		Name        string
	}
	pair struct {
		Name   string
		Amount uint64
	}
	tally struct{ Yes, No uint64 }
)

func (t *tally) votes() uint64 { return t.Yes + t.No }

func pay(c *kvledger.Context, name string) uint64 {
	c.Emit("paid", name)
	return 1
}

type byPrice []bid

func (s byPrice) Len() int           { return len(s) }
func (s byPrice) Swap(i, j int)      { s[i], s[j] = s[j], s[i] }
func (s byPrice) Less(i, j int) bool { return s[i].Price < s[j].Price }

func first[M ~map[K]bool, K comparable](m M) (key K) {
	for key = range m { // want random order
	}
	return key
}

func last(m amounts) (n uint64) {
	for _, v := range m { // want random order
		n = v
	}
	return n
}

func concatenate(m amounts) (s string) {
	for k := range m { // want random order
		s += k
	}
	return s
}

func sumOfAnyOrdered[T cmp.Ordered](m map[string]T) (sum T) {
	for _, v := range m { // want random order
		sum += v
	}
	return sum
}

func polynomial(m amounts) (h uint64) {
	for _, v := range m { // want random order
		h = h*31 + v
	}
	return h
}

func addAndMultiply(m amounts) (h uint64) {
	for _, v := range m { // want random order
		h += v
		h *= 31
	}
	return h
}

func alternate(m amounts) (h uint64) {
	for _, v := range m { // want random order
		h = v - h
	}
	return h
}

func divide(m amounts, n uint64) uint64 {
	for _, v := range m { // want random order
		n -= n / v
	}
	return n
}

func cappedSum(m amounts) (sum uint64) {
	for _, v := range m { // want random order
		if sum < 100 {
			sum += v
		}
	}
	return sum
}

func sumThenBreak(m amounts) (sum uint64) {
	for _, v := range m { // want random order
		if v == 0 {
			break
		}
		sum += v
	}
	return sum
}

func partialSum(m amounts) (sum uint64) {
	for _, v := range m { // want random order
		if v == 0 {
			return
		}
		sum += v
	}
	return
}

func partialSumInDefer(m amounts, out *uint64) {
	var sum uint64
	defer func() { *out = sum }()
	for _, v := range m { // want random order
		if v == 0 {
			return
		}
		sum += v
	}
}

func partialCopy(m, out amounts) bool {
	for k, v := range m { // want random order
		if v == 0 {
			return false
		}
		out[k] = v
	}
	return true
}

func runningSum(m, out amounts) {
	var sum uint64
	for k, v := range m { // want random order
		sum += v
		out[k] = sum
	}
}

func sumThroughPointer(m, out amounts) {
	var sum uint64
	p := &sum
	for k, v := range m { // want random order
		sum += v
		out[k] = *p
	}
}

func sumInClosure(m, out amounts) {
	var sum uint64
	get := func() uint64 { return sum }
	for k, v := range m { // want random order
		sum += v
		out[k] = get()
	}
}

func sumInMethod(m, out amounts, t *tally) {
	for k, v := range m { // want random order
		t.Yes += v
		out[k] = t.votes()
	}
}

func sumUnderAnotherName(m, out amounts, all map[uint64]*tally) {
	for k, v := range m { // want random order
		t := all[v]
		t.Yes++
		out[k] = all[0].votes()
	}
}

func numbering(m, out amounts) {
	for k := range m { // want random order
		out[k] = uint64(len(out))
	}
}

func invert(m amounts, out map[uint64]string) {
	for k, v := range m { // want random order
		out[v] = k
	}
}

func changedKey(m, out amounts) {
	for k, v := range m { // want random order
		k = k[:1]
		out[k] = v
	}
}

func shadowedKey(m, out amounts) {
	for k, v := range m { // want random order
		k := k[:1]
		out[k] = v
	}
}

func readsNeighbour(m amounts) {
	for k := range m { // want random order
		m[k] += m["base"]
	}
}

func readsNeighbourByAlias(m amounts) {
	old := m
	for k := range m { // want random order
		m[k] += old["base"]
	}
}

func growsItsMap(m amounts) {
	for k := range m { // want random order
		m[k+"x"] = 1
	}
}

func deletesOthers(m map[string]string) {
	for _, v := range m { // want random order
		delete(m, v)
	}
}

func twoConstants(m amounts) (odd bool) {
	for _, v := range m { // want random order
		if v%2 == 0 {
			odd = false
		} else {
			odd = true
		}
	}
	return odd
}

func flagBeforeBreak(m amounts) (found bool) {
	for _, v := range m { // want random order
		if v == 1 {
			found = true
		}
		if v == 2 {
			break
		}
	}
	return found
}

func namesTheEntry(m amounts) error {
	for k, v := range m { // want random order
		if v == 0 {
			return kvledger.Refusal(k + " has nothing")
		}
	}
	return nil
}

func twoRefusals(m amounts) error {
	for _, v := range m { // want random order
		if v == 0 {
			return kvledger.Refusal("nothing")
		}
		if v > 9 {
			return kvledger.Refusal("too much")
		}
	}
	return nil
}

func panicOrReturn(m amounts) bool {
	for _, v := range m { // want random order
		if 100/v > 3 {
			return true
		}
	}
	return false
}

func nilOrReturn(m map[string]*bid) bool {
	for _, v := range m { // want random order
		if v.Price == 0 {
			return true
		}
	}
	return false
}

func emits(c *kvledger.Context, m amounts) {
	for k := range m { // want random order
		c.Emit("paid", k)
	}
}

func writesTable(c *kvledger.Context, t kvledger.Table[string, uint64], m amounts) {
	for k, v := range m { // want random order
		t.Set(c, k, v)
	}
}

func sumOfEffects(c *kvledger.Context, m amounts) (sum uint64) {
	for k := range m { // want random order
		sum += pay(c, k)
	}
	return sum
}

func winnerOfATie(m amounts) (winner string) {
	var most uint64
	for k, v := range m { // want random order
		if v > most {
			most, winner = v, k
		}
	}
	return winner
}

func brokenTieBreak(m amounts) (winner string) {
	var most uint64
	for k, v := range m { // want random order
		if v > most || k < winner {
			most, winner = v, k
		}
	}
	return winner
}

func bestByOneField(m map[string]bid) (best bid) {
	for _, v := range m { // want random order
		if v.Price > best.Price {
			best = v
		}
	}
	return best
}

func keepsAnotherValue(m map[string]bid) (best uint64) {
	for _, v := range m { // want random order
		if v.Price > best {
			best = v.Price
			best = v.Time
		}
	}
	return best
}

func countsRecords(m amounts) (records int) {
	var most uint64
	for _, v := range m { // want random order
		if v > most {
			records++
		}
		most = max(most, v)
	}
	return records
}

func minAndMax(m amounts) (n uint64) {
	for _, v := range m { // want random order
		n = max(n, v)
		n = min(n, 2*v)
	}
	return n
}

func bigSumIntoEntry(m map[string]*big.Int) {
	sum := m["a"]
	for _, v := range m { // want random order
		sum.Add(sum, v)
	}
}

func bigPolynomial(m map[string]*big.Int, h *big.Int) {
	for _, v := range m { // want random order
		h.Add(h, new(big.Int).Mul(h, v))
	}
}

func lastRemainder(m map[string]*big.Int, divisor, last *big.Int) {
	for _, v := range m { // want random order
		new(big.Int).Divide(v, divisor, last, big.Floor)
	}
}

func promotedKeys(m amounts) []struct{ bid } {
	var bids []struct{ bid }
	for name, price := range m { // want random order
		bids = append(bids, struct{ bid }{Price: price, Name: name})
	}
	return bids
}

func neverSorted(m amounts) (keys []string) {
	for k := range m { // want random order
		keys = append(keys, k)
	}
	return keys
}

func partlySorted(m amounts, keys []string) {
	for k := range m { // want random order
		keys = append(keys, k)
	}
	sort.Strings(keys[1:])
}

func keepsTheLast(m amounts, keys []string) {
	for k := range m { // want random order
		keys = append(keys[:0], k)
	}
	sort.Strings(keys)
}

func usedBeforeSort(m amounts, keys []string) string {
	for k := range m { // want random order
		keys = append(keys, k)
	}
	first := keys[0]
	sort.Strings(keys)
	return first
}

func firstTen(m amounts, keys []string) {
	for k := range m { // want random order
		if len(keys) < 10 {
			keys = append(keys, k)
		}
	}
	sort.Strings(keys)
}

func stableAfterMap(m map[string]bid, list []bid) {
	for _, v := range m { // want random order
		list = append(list, v)
	}
	sort.SliceStable(list, func(i, j int) bool { return list[i].Price < list[j].Price })
}

func keyTwice(m map[string][]uint64) []pair {
	var list []pair
	for k, v := range m { // want random order
		for _, n := range v {
			list = append(list, pair{k, n})
		}
	}
	slices.SortStableFunc(list, func(a, b pair) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

func collected(m amounts) []string {
	return slices.Collect(maps.Keys(m)) // want random order
}

func keysByValue(m amounts) []string {
	return slices.SortedStableFunc(maps.Keys(m), func(a, b string) int { return cmp.Compare(m[a], m[b]) }) // want random order
}

func valuesAsKeys(m amounts, out map[uint64]uint64) (last uint64) {
	for v := range maps.Values(m) { // want random order
		last = v
	}
	return last
}

func deletesSome(m amounts, n int) {
	maps.DeleteFunc(m, func(string, uint64) bool { // want random order
		n--
		return n > 0
	})
}

func deletesDownTo(m amounts) {
	maps.DeleteFunc(m, func(string, uint64) bool { return len(m) > 3 }) // want random order
}

func byOneField(list []bid) {
	sort.Slice(list, func(i, j int) bool { return list[i].Price < list[j].Price }) // want stable form
}

func byTwoOfThreeFields(list []bid) {
	slices.SortFunc(list, func(a, b bid) int { return cmp.Or(cmp.Compare(a.Price, b.Price), cmp.Compare(a.Time, b.Time)) }) // want stable form
}

func byHalf(list []int) {
	sort.Slice(list, func(i, j int) bool { return list[i]/2 < list[j]/2 }) // want stable form
}

func byInitial(list []string) {
	slices.SortFunc(list, func(a, b string) int { return cmp.Compare(a[:1], b[:1]) }) // want stable form
}

func byLowByte(list []uint64) {
	slices.SortFunc(list, func(a, b uint64) int { return cmp.Compare(byte(a), byte(b)) }) // want stable form
}

func byDifference(list []int64) {
	slices.SortFunc(list, func(a, b int64) int { return int(a - b) }) // want stable form
}

func byEitherField(list []pair) {
	sort.Slice(list, func(i, j int) bool { return list[i].Amount < list[j].Amount || list[i].Name < list[j].Name }) // want stable form
}

func withItself(list []pair) {
	slices.SortFunc(list, func(a, b pair) int { return cmp.Or(cmp.Compare(a.Amount, b.Amount), cmp.Compare(a.Name, a.Name)) }) // want stable form
}

func crosswise(list []tally) {
	slices.SortFunc(list, func(a, b tally) int { return cmp.Or(cmp.Compare(a.Yes, b.No), cmp.Compare(a.No, b.Yes)) }) // want stable form
}

func anotherList(list, other []uint64) {
	sort.Slice(list, func(i, j int) bool { return other[i] < other[j] }) // want stable form
}

func oneSided(list []pair) {
	slices.SortFunc(list, func(a, b pair) int { // want stable form
		if a.Amount < b.Amount {
			return -1
		}
		return cmp.Compare(a.Name, b.Name)
	})
}

func pointersDiffer(list []struct {
	N    *big.Int
	Name string
}) {
	sort.Slice(list, func(i, j int) bool { // want stable form
		if list[i].N != list[j].N {
			return list[i].N.Cmp(list[j].N) < 0
		}
		return list[i].Name < list[j].Name
	})
}

func byMethodWithTies(list []bid) {
	sort.Sort(byPrice(list)) // want stable form
}

func overflowAfterSubtraction(m map[string]tally) bool {
	var sum uint64
	for _, v := range m { // want random order
		if sum+v.Yes < sum {
			return false
		}
		sum += v.Yes
		sum -= v.No
	}
	return true
}

func signedOverflow(m map[string]int64) bool {
	var sum int64
	for _, v := range m { // want random order
		if sum+v < sum {
			return false
		}
		sum += v
	}
	return true
}

func swapsSums(m amounts) (a, b uint64) {
	for _, v := range m { // want random order
		a, b = a+v, b+a
	}
	return a, b
}

func spendsUntilFound(c *kvledger.Context, m map[sign.PublicKey]bool) bool {
	for k := range m { // want random order
		if c.Weight(k) > 0 {
			return true
		}
	}
	return false
}

func spendsWhileTrue(c *kvledger.Context, m map[sign.PublicKey]bool, ok bool) bool {
	for k := range m { // want random order
		ok = ok && c.Weight(k) > 0
	}
	return ok
}

func readsLongKeys(c *kvledger.Context, t kvledger.Table[string, uint64], m amounts) (sum uint64) {
	for k := range m { // want random order
		n, _ := t.Get(c, k)
		sum += n
	}
	return sum
}

func spendsInComparison(c *kvledger.Context, list []sign.PublicKey) {
	slices.SortFunc(list, func(a, b sign.PublicKey) int { // want stable form
		return cmp.Or(cmp.Compare(c.Weight(a), c.Weight(b)), cmp.Compare(a.String(), b.String()))
	})
}

func panicsForALeader(m amounts) (name string, share uint64) {
	for k, v := range m { // want random order
		if k > name {
			name, share = k, 100/v
		}
	}
	return name, share
}

func returnOrDivide(m amounts, parts uint64) (uint64, bool) {
	var sum uint64
	for _, v := range m { // want random order
		if v == 0 {
			return 0, false
		}
		sum += v / parts
	}
	return sum, true
}

func depth(n int) int {
	if n == 0 {
		return 0
	}
	return depth(n/2) + 1
}

func callsRecursion(m map[string]int) bool {
	shallow := true
	for _, n := range m { // want random order
		shallow = shallow && depth(n) < 9
	}
	return shallow
}
