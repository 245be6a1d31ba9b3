package sign

import voi "github.com/oasisprotocol/curve25519-voi/primitives/ed25519"

func zip215() *voi.Options { return &voi.Options{Verify: voi.VerifyOptionsZIP_215} }

func (c claim) valid() bool { return voi.VerifyWithOptions(c.pub[:], c.message, c.sig, zip215()) }

// togetherMin is the smallest batch for which the batch equation is cheaper than single checks.
const togetherMin = 4

// together reports whether the batch equation holds. After false, each signature may still be valid.
func together(claims []claim) bool {
	if len(claims) < togetherMin {
		return false
	}
	v, options := voi.NewBatchVerifierWithCapacity(len(claims)), zip215()
	expanded, all := expandRepeatedKeys(claims)
	if !all {
		v.ForceNoPublicKeyExpansion() // it pays only for keys that are used again
	}
	for i := range claims {
		if c := &claims[i]; expanded[c.pub] != nil {
			v.AddExpandedWithOptions(expanded[c.pub], c.message, c.sig, options)
		} else {
			v.AddWithOptions(c.pub[:], c.message, c.sig, options)
		}
	}
	return v.VerifyBatchOnly(nil)
}

// expandRepeatedKeys decompresses once each key that several claims have, and reports whether that
// is all of them. The others, and those that are no point of the curve, map to nil.
func expandRepeatedKeys(claims []claim) (expanded map[PublicKey]*voi.ExpandedPublicKey, all bool) {
	expanded = make(map[PublicKey]*voi.ExpandedPublicKey, len(claims))
	n := 0
	for i := range claims {
		pub := claims[i].pub
		switch key, seen := expanded[pub]; {
		case !seen:
			expanded[pub] = nil
		case key == nil:
			if key, err := voi.NewExpandedPublicKey(pub[:]); err == nil {
				expanded[pub], n = key, n+1
			}
		}
	}
	return expanded, n == len(expanded)
}
