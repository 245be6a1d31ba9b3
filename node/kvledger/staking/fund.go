package staking

import "math/bits"

// Fund holds tokens of which each share owns an equal part.
//
// A share begins at one token. Only a slash lowers that price, and a validator is slashed once at most
// and takes no stake afterwards. So the shares cannot overflow. An unbonding fund earns nothing, and
// its price never exceeds one token.
type Fund struct{ Tokens, Shares uint64 }

// Value returns the tokens that some of the fund's shares are worth, rounded down.
func (f Fund) Value(shares uint64) uint64 {
	if f.Shares == 0 {
		return 0
	}
	return fraction(f.Tokens, min(shares, f.Shares), f.Shares)
}

// buy issues as many whole shares as the tokens pay for, and takes only their cost, rounded up. The
// buyer keeps the change, so a holder who has inflated the price of a share gains nothing from it.
// There is no change while a share is worth at most one token.
func (f *Fund) buy(tokens uint64) (shares, cost uint64) {
	shares = tokens
	cost = tokens
	if f.Shares > 0 && tokens > 0 { // only a slash of everything leaves shares without tokens, and none to add
		var rest uint64
		shares, rest = mulDiv(tokens, f.Shares, f.Tokens)
		cost -= rest / f.Shares
	}
	f.Tokens += cost
	f.Shares += shares
	return shares, cost
}

// sell cancels shares and returns their tokens.
func (f *Fund) sell(shares uint64) uint64 {
	tokens := f.Value(shares)
	f.Tokens -= tokens
	f.Shares -= shares
	return tokens
}

// slash removes basis points of the tokens, and returns how many tokens that is.
func (f *Fund) slash(points uint64) uint64 {
	tokens := fraction(f.Tokens, points, whole)
	f.Tokens -= tokens
	return tokens
}

// fraction returns n·part/total, rounded down. The part is at most the total.
func fraction(n, part, total uint64) uint64 {
	quotient, _ := mulDiv(n, part, total)
	return quotient
}

// mulDiv divides the 128-bit product a·b by c.
func mulDiv(a, b, c uint64) (quotient, remainder uint64) {
	high, low := bits.Mul64(a, b)
	return bits.Div64(high, low, c)
}
