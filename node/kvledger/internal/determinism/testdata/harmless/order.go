package harmless

import (
	"bytes"
	"cmp"
	"maps"
	"math/big"
	"slices"
	"sort"
	"strings"
	"time"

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

func share(n, points uint64) uint64 { return n * points / 10_000 }

func (a pair) compare(b pair) int {
	if c := cmp.Compare(b.Amount, a.Amount); c != 0 {
		return c
	}
	return strings.Compare(a.Name, b.Name)
}

type byAmount []pair

func (s byAmount) Len() int           { return len(s) }
func (s byAmount) Swap(i, j int)      { s[i], s[j] = s[j], s[i] }
func (s byAmount) Less(i, j int) bool { return s[i].compare(s[j]) < 0 }

func sum(m amounts) (total uint64) {
	for _, v := range m {
		total += v
	}
	return total
}

func longSum(m amounts) (total uint64) {
	for k := range m {
		total = total + m[k]
	}
	return total
}

func genericSum[K comparable, N ~int64 | ~uint64](m map[K]N) (total N) {
	for _, v := range m {
		total += v
	}
	return total
}

func sumOfValues(m amounts) (total uint64) {
	for v := range maps.Values(m) {
		total += v
	}
	return total
}

func weightedSum(m, weights amounts) (total uint64) {
	for k, v := range m {
		weight, ok := weights[k]
		if !ok {
			continue
		}
		total += share(v, weight)
	}
	return total
}

func balance(m map[string]*tally) (net int64) {
	for _, v := range m {
		net += int64(v.Yes)
		net -= int64(v.No)
	}
	return net
}

func nestedSum(m map[string][]uint64) (total uint64) {
	for _, v := range m {
		for _, n := range v {
			if n == 0 {
				break
			}
			total += n
		}
	}
	return total
}

func bigSum(m map[string]*big.Int) *big.Int {
	total := new(big.Int)
	for _, v := range m {
		total.Add(total, v)
	}
	return total
}

func bigSumOfProducts(m amounts, price *big.Int) (total big.Int) {
	for _, v := range m {
		n := new(big.Int).SetUint64(v)
		total.Add(&total, n.Mul(n, price))
	}
	return total
}

func count(m amounts) (n int) {
	for _, v := range m {
		if v > 0 {
			n++
		}
	}
	return n
}

func countFields(m map[string]bool, weights amounts) (t tally) {
	for k, v := range m {
		switch {
		case v:
			t.Yes += weights[k]
		default:
			t.No += weights[k]
		}
	}
	return t
}

func histogram(m map[string]string, weights amounts) amounts {
	votes := amounts{}
	for k, v := range m {
		votes[v] += weights[k]
	}
	return votes
}

func mask(m map[uint8]bool) (bits uint64) {
	for k := range m {
		bits |= 1 << k
	}
	return bits
}

func repeat(c *kvledger.Context, m amounts) {
	for range m {
		c.Emit("tick")
	}
}

func extremes(m amounts) (low, high uint64) {
	for _, v := range m {
		low = min(low, v)
		if v > high {
			high = v
		}
	}
	return low, high
}

func winner(m amounts) (name string) {
	var most uint64
	for k, v := range m {
		if v > most || v == most && k < name {
			most, name = v, k
		}
	}
	return name
}

func double(m amounts) amounts {
	out := make(amounts, len(m))
	for k, v := range m {
		out[k] = 2 * v
	}
	return out
}

func merge(into, m amounts) {
	for k, v := range m {
		into[k] = into[k] + v
	}
}

func decay(m amounts) {
	for k, v := range m {
		if v == 0 {
			delete(m, k)
		} else {
			m[k] /= 2
		}
	}
}

func expire(m map[string]*bid, now uint64) {
	for k, v := range m {
		if v.Time < now {
			delete(m, k)
		}
	}
}

func setOfValues(m amounts) map[uint64]struct{} {
	set := map[uint64]struct{}{}
	for _, v := range m {
		set[v] = struct{}{}
	}
	return set
}

func contains(m amounts, n uint64) bool {
	for _, v := range m {
		if v == n {
			return true
		}
	}
	return false
}

func search(m amounts, n uint64) (found bool) {
	for _, v := range m {
		if v == n {
			found = true
			break
		}
	}
	return found
}

func every(m amounts) bool {
	ok := true
	for _, v := range m {
		ok = ok && v > 0
	}
	return ok
}

func validSum(c *kvledger.Context, m map[sign.PublicKey]uint64) (uint64, error) {
	var total uint64
	for k, v := range m {
		if v == 0 || k == c.Sender {
			return 0, kvledger.Refusal("each share must go to another account")
		}
		total += v
	}
	return total, nil
}

func dropZeros(m amounts) {
	maps.DeleteFunc(m, func(_ string, n uint64) bool { return n == 0 })
}

func sortedKeys(m amounts) []string {
	return slices.Sorted(maps.Keys(m))
}

func greatest(m amounts) uint64 {
	return slices.Max(slices.Collect(maps.Values(m)))
}

func collectAndSort(m amounts) []string {
	keys := slices.Collect(maps.Keys(m))
	slices.Sort(keys)
	return keys
}

func appendAndSort(m amounts) (keys []string) {
	for k, v := range m {
		if v > 0 {
			keys = append(keys, k)
		}
	}
	sort.Strings(keys)
	return keys
}

func fillAndSort(m amounts) []string {
	keys := make([]string, len(m))
	i := 0
	for k := range m {
		keys[i] = k
		i++
	}
	sort.Sort(sort.Reverse(sort.StringSlice(keys)))
	return keys
}

func twoLists(m amounts) (keys []string, values []uint64) {
	for k, v := range m {
		keys = append(keys, k)
		values = append(values, v)
	}
	slices.Sort(keys)
	slices.Sort(values)
	return keys, values
}

func genericKeys[K cmp.Ordered, V any](m map[K]V) (keys []K) {
	for k := range m {
		keys = append(keys, k)
	}
	slices.SortFunc(keys, cmp.Compare[K])
	return keys
}

func addresses(m map[sign.PublicKey]bool) []sign.PublicKey {
	return slices.SortedFunc(maps.Keys(m), func(a, b sign.PublicKey) int { return bytes.Compare(a[:], b[:]) })
}

func addressesByIndex(m map[sign.PublicKey]bool) (keys []sign.PublicKey) {
	for k := range m {
		keys = append(keys, k)
	}
	sort.Slice(keys, func(i, j int) bool { return keys[i].String() < keys[j].String() })
	return keys
}

func ranking(m amounts) []string {
	return slices.SortedFunc(maps.Keys(m), func(a, b string) int { return cmp.Or(-cmp.Compare(m[a], m[b]), strings.Compare(a, b)) })
}

func rankedPairs(m amounts) (list []pair) {
	for k, v := range m {
		list = append(list, pair{k, v})
	}
	slices.SortFunc(list, pair.compare)
	return list
}

func byTheKeyAlone(m map[string]tally) []bid {
	list := make([]bid, 0, len(m))
	for k, v := range m {
		list = append(list, bid{Name: k, Price: v.Yes, Time: v.No})
	}
	sort.Slice(list, func(i, j int) bool { return list[i].Name < list[j].Name })
	return list
}

func stable(list []bid) {
	slices.SortStableFunc(list, func(a, b bid) int { return cmp.Compare(a.Price, b.Price) })
}

func descending(list []uint64) {
	sort.Slice(list, func(i, j int) bool { return list[i] > list[j] })
}

func bigNumbers(list []*big.Int) {
	slices.SortFunc(list, (*big.Int).Cmp)
}

func twoFieldsByIf(list []pair) {
	sort.Slice(list, func(i, j int) bool {
		if list[i].Amount != list[j].Amount {
			return list[i].Amount > list[j].Amount
		}
		return list[i].Name < list[j].Name
	})
}

func twoFieldsInOneLine(list []*pair) {
	sort.Slice(list, func(i, j int) bool {
		a, b := list[i], list[j]
		return a.Amount > b.Amount || a.Amount == b.Amount && a.Name < b.Name
	})
}

func twoFieldsBySwitch(list []pair) {
	slices.SortFunc(list, func(a, b pair) int {
		switch {
		case a.Amount < b.Amount:
			return -1
		case a.Amount > b.Amount:
			return 1
		}
		return cmp.Compare(a.Name, b.Name)
	})
}

func byLengthAndText(list []string) {
	less := func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }
	slices.SortFunc(list, less)
}

func byMethod(list []pair) {
	sort.Sort(byAmount(list))
}

func checkedSum(m amounts) (sum uint64, ok bool) {
	for _, v := range m {
		if sum+v < sum {
			return 0, false
		}
		sum += v
	}
	return sum, true
}

func twoSums(m map[string]tally) (yes, no uint64) {
	for _, v := range m {
		yes, no = yes+v.Yes, no+v.No
	}
	return yes, no
}

func newBigSum(m map[string]*big.Int) *big.Int {
	sum := big.NewInt(0)
	for _, v := range m {
		sum = new(big.Int).Add(sum, v)
	}
	return sum
}

func weightOfVoters(c *kvledger.Context, m map[sign.PublicKey]bool) (sum uint64) {
	for k, yes := range m {
		if yes {
			sum += c.Weight(k)
		}
	}
	return sum
}

func latest(m map[string]time.Time) (last time.Time) {
	for _, v := range m {
		if v.After(last) {
			last = v
		}
	}
	return last
}

type poll struct {
	votes amounts
	limit uint64
}

func (p *poll) isValid() bool {
	for _, v := range p.votes {
		if v > p.limit {
			return false
		}
	}
	return true
}
