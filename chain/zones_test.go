package chain_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

// A ledger that asks a local time for its day would fork between machines.
func TestUnmarshalGivesNoTimeTheLocalZone(t *testing.T) {
	type stamp struct{ time.Time }
	type record struct {
		Next   *record
		At     time.Time
		Until  *time.Time
		ByTime map[time.Time][]time.Time
		Stamps [3]stamp // which store their offset
	}
	in := func(at time.Time, stamps [3]stamp) record {
		inner := record{At: at, ByTime: map[time.Time][]time.Time{at: {at}}}
		return record{Next: &inner, Until: &at, ByTime: inner.ByTime, Stamps: stamps}
	}
	local := time.Unix(1e9, 0)
	_, offset := local.Zone()
	fixed, east := local.In(time.FixedZone("", offset)), local.In(time.FixedZone("", offset+3600))

	raw, err := chain.Marshal(in(local, [3]stamp{{local}, {east}, {local.UTC()}}))
	require.NoError(t, err)
	var got record
	require.NoError(t, chain.Unmarshal(raw, &got))
	require.Equal(t, in(local.UTC(), [3]stamp{{fixed}, {east}, {local.UTC()}}), got)

	again, err := chain.Marshal(got)
	require.NoError(t, err)
	require.Equal(t, raw, again, "hashes and signatures cover these bytes")
}

// officeTime stores the name of its zone, as a ledger does that needs a place's summer time.
type officeTime struct{ time.Time }

func (o officeTime) MarshalBinary() ([]byte, error) {
	return []byte(o.Format(time.DateTime) + o.Location().String()), nil
}

func (o *officeTime) UnmarshalBinary(b []byte) (err error) {
	clock, zone := b[:len(time.DateTime)], b[len(time.DateTime):]
	o.Time, err = time.ParseInLocation(time.DateTime, string(clock), time.FixedZone(string(zone), 3600))
	return err
}

func TestUnmarshalKeepsTheZoneThatATypeHasStored(t *testing.T) {
	want := officeTime{time.Unix(1e9, 0).In(time.FixedZone("office", 3600))}
	raw, err := chain.Marshal(want)
	require.NoError(t, err)
	var got officeTime
	require.NoError(t, chain.Unmarshal(raw, &got))
	require.Equal(t, want, got)
}

// Many programs set time.Local to time.UTC, which has another encoding than an offset of zero.
func TestUnmarshalKeepsUTCIfThatIsTheLocalZone(t *testing.T) {
	defer func(local *time.Location) { time.Local = local }(time.Local)
	time.Local = time.UTC
	type stamp struct{ time.Time }
	want := stamp{time.Unix(1e9, 0).UTC()}
	raw, err := chain.Marshal(want)
	require.NoError(t, err)
	var got stamp
	require.NoError(t, chain.Unmarshal(raw, &got))
	again, err := chain.Marshal(got)
	require.NoError(t, err)
	require.Equal(t, raw, again)
}
