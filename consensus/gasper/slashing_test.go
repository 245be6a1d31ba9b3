package gasper

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// TestProtectionScenarios restates 33 of the 38 cases of eth-clients/slashing-protection-interchange-tests
// v5.3.0, by the ends of their names. A number is a block and S>T an attestation: "=" has been signed,
// "-" must be refused, "+" is signed now, and "|" begins another validator. Where a case only imports a
// slashable pair, the second of the pair must be refused.
//
// The other five only test the import of a file, whose format is not supported, and sign nothing:
// import_only, same_slot_blocks, single_block_and_attestation_signing_root, source_greater_than_target
// and wrong_genesis_validators_root.
func TestProtectionScenarios(t *testing.T) {
	for name, script := range map[string]string{
		// One validator and one import.
		"genesis_attestation":              "=0>0 -0>0",
		"multiple_block_attempts":          "=15 =16 =17 -16 -16 -16",
		"multiple_blocks_and_attestations": "=2 =3 =10 =1200 =10>11 =12>13 =20>24 -1 -2 -3 -10 -1200 -4 -256 +1201 -9>10 -12>13 -11>14 -21>22 -10>24 -11>12 +20>25",
		"out_of_order_attestations":        "=4>5 =3>4 -3>4 -4>5 -1>10 -3>3",
		"out_of_order_blocks":              "=6 =5 -5 -6 +7",
		"resign_attestation":               "=5>15 -5>15 -6>15 -5>14",
		"resign_block":                     "=15 =16 =17 -15 -16 -17 +18 -14",
		"single_attestation":               "=15>20 -3>4 -14>19 -15>20 -16>20 +15>21",
		"single_block":                     "=32 -32 +33 -31 -1",
		"single_block_and_attestation":     "=32 =15>20 -32 +33 -31 -1 -3>4 -14>19 -15>20 -16>20 +15>21",
		"two_blocks_no_signing_root":       "=10 =20 -20",

		// Slashable histories.
		"double_vote":              "+2>3 -2>3",
		"surrounded_by_existing":   "+0>4 -2>3",
		"surrounds_existing":       "+2>3 -0>4",
		"slashable_blocks":         "+10 -10",
		"slashable_blocks_no_root": "=10 =10 -10",
		"sensible_iff_minified":    "=5>2 =6>7 -5>8 +6>8",
		"target_surrounded":        "=5>2 -6>1",
		"target_surrounding":       "=5>2 -3>4",

		// One validator with several records.
		"pubkey_not_slashable":         "=10 =11 =0>2 =12 =13 =1>3 -10 -13 +14 -0>2 -1>3",
		"pubkey_slashable_attestation": "=0>3 =1>2 -0>1 -0>2 -0>4 +1>4",
		"pubkey_slashable_block":       "=10 =0>2 =10 =1>3 -10 +11",
		"fail_iff_imported":            "=40 =20 =50 -20 -50",
		"first_surrounds_second":       "=9>21 =10>20 -10>20 -10>21 -9>21 -9>22 +10>22",
		"second_surrounds_first":       "=10>20 =9>21 -10>20 -10>21 -9>21 -9>22 +10>22",
		"multiple_blocks_out_of_order": "=0 -0 +10 +20 +30 =20 -29",
		"single_att_out_of_order":      "=12>13 =10>11 -10>14 -12>13 +12>14 +13>15",
		"single_block_out_of_order":    "=40 =20 -20",
		"single_message_gap":           "=40 =2>30 =50 =10>50 -41 -45 -49 -50 +51 -3>31 -9>49 +10>51",

		// Several validators.
		"multiple_validators_repeat_idem": "=2 =4 =6 =0>1 =1>2 =2 =4 =6 =0>1 =1>2 -0 -3 +7 -3 -0>4 | " +
			"=8 =10 =12 =0>1 =0>3 =8 =10 =12 =0>1 =0>3 -0 +0>4",
		"overlapping_validators_repeat_idem": "=0>1 =1>2 =0>1 =1>2 -0>4 | =0>1 =0>3 =0>1 =0>3 -1>2",
		"overlapping_validators_merge_stale": "=100 =12>13 =2 =4>5 -100 +103 -12>13 -11>14 +12>14 | " +
			"=101 =12>13 =3 =3>4 -101 +104 -12>13 -11>14 +13>14 | =4 =4>5 =102 =12>13 -102 +105 -12>13 -11>14 +13>14",
		"validators_multiple_blocks_and_attestations": "=10 =15 =20 =0>1 =0>2 =1>3 =2>4 =4>5 -9 -10 +21 -11 -0>5 -3>6 +4>6 +5>7 +6>8 | " +
			"=3 =4 =100 =0>0 =0>1 =1>2 =2>5 =5>6 -2 -3 -0 +101 -1>7 -1>4 +5>7 | =10 =15 =20 =1>2 =1>3 =2>4 -9 -10 +22 -0>0 -0>1 +2>5",
	} {
		var p protection
		for step := range strings.FieldsSeq(script) {
			if step == "|" {
				p = protection{}
				continue
			}
			var a, b uint64
			numbers, _ := fmt.Sscanf(step[1:], "%d>%d", &a, &b)
			allowed, next := p.allowsBlock(a), p.withBlock(a)
			if numbers == 2 {
				allowed, next = p.allowsSource(a) && p.allowsTarget(b), p.withAttestation(a, b)
			}
			require.True(t, step[0] == '=' || allowed == (step[0] == '+'), "%s: %s", name, step)
			if step[0] != '-' {
				p = next
			}
		}
	}
}

// duty goes through the member's slot of an epoch, and returns the links that it signs there.
func (m *member) duty(epoch uint64) (links string) {
	m.sent = nil
	m.tick(m.committeeSlot(m.setup, epoch, 0))
	m.passDeadline()
	for _, v := range sent[vote](m) {
		links += fmt.Sprintf("%d>%d", v.Value.Source.Epoch, v.Value.Target.Epoch)
	}
	return links
}

func TestProtectionSurvivesRestartsAndClocks(t *testing.T) {
	play(t, func(m *member) {
		blocks := m.attested(11)[1:]
		m.blocks(blocks...)
		assert.Equal(t, "2>4", m.duty(4))
		m.restart()
		assert.Empty(t, m.duty(4), "0>4 would be a double vote")
		assert.Empty(t, m.duty(5), "0>5 would surround")
		m.restart()
		m.blocks(blocks...)
		assert.Empty(t, m.duty(3), "the clock has gone back")
		assert.Equal(t, "2>6", m.duty(6))
		m.restart()
		assert.Empty(t, m.duty(100), "0>100 would surround votes that the pool has forgotten")
	})
}

// The search for offenders reads every vote in the pool, so honest votes must not start it.
func TestHonestVotesAreNotSearchedForOffenders(t *testing.T) {
	play(t, func(m *member) {
		suspicious := func() (found bool) {
			m.receive(query(func(tx *rule.Tx, s *state) { found = s.mayHaveOffenders(tx) }))
			return found
		}
		blocks := m.attested(15)
		m.tick(15)
		for slot := range uint64(15) {
			m.votes(m.others(slot, blocks[slot])...)
		}
		m.votes(m.others(15, blocks[15])[:4]...)
		m.votes(m.others(15, blocks[14])[4:]...)
		assert.False(t, suspicious(), "sources rise, and a committee is split")
		m.votes(m.others(15, blocks[14])[0])
		assert.True(t, suspicious(), "a double vote")
	}, "attest")
}

func TestEmptyStoreIsSafeAfterADecision(t *testing.T) {
	play(t, func(m *member) {
		blocks := m.attested(19)
		m.receive(host.Learned{Decide: m.decisions(blocks[13:], position{Slot: 0}, nil)[0]})
		assert.Empty(t, m.duty(6), "the lost store may have had a source up to 3")
		m.blocks(blocks[14:]...)
		assert.Equal(t, "4>7", m.duty(7))
	})
}

func TestNothingIsSignedBeforeItIsDurable(t *testing.T) {
	play(t, func(m *member) {
		m.do(m.disk.Pause)
		assert.Empty(t, m.duty(1))
		m.do(m.disk.Resume)
		assert.Len(t, sent[vote](m), 1)
	})
}

func TestNoDoubleProposal(t *testing.T) {
	play(t, func(m *member) {
		slot := uint64(2)
		for proposer(m.setup, slot) != 0 {
			slot++
		}
		m.tick(slot - 1)
		m.blocks(m.extend(m.genesis(), 1, 'A'))
		for _, want := range []int{1, 0} { // the restart loses the parent of the first
			m.tick(slot)
			assert.Len(t, sent[host.Build](m), 1)
			m.tick(slot + 1) // a slow application
			m.receive(host.Built{Token: slot, Body: chain.Hash{'B'}})
			assert.Len(t, sent[rule.Fact[uint64, block]](m), want)
			m.restart()
		}
	})
}
