package servicetest

import (
	"context"
	"errors"
	"math"
	"math/big"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
)

// shouting loses its case on the way.
type shouting struct{ text string }

func (s shouting) MarshalBinary() ([]byte, error) { return []byte(strings.ToUpper(s.text)), nil }

func (s *shouting) UnmarshalBinary(raw []byte) error {
	s.text = string(raw)
	return nil
}

type update struct {
	Tries    *int
	Deadline *time.Time
	Workers  *[]string
	Labels   *map[string]string
	Parent   **int
	Tags     []string `cbor:",omitempty"`
	Local    int      `cbor:"-"`
	Cache    *int     `cbor:"-"`
	Name     shouting
	Steps    []update
	ByName   map[string]update
	Ratio    float64
	Amount   *big.Int
	Host     netip.Addr
}

func TestAlterationsNameTheField(t *testing.T) {
	for want, command := range map[string]update{
		`Local is "7", and arrives as "0"`:         {Local: 7},
		`Name.text is "ada", and arrives as "ADA"`: {Name: shouting{"ada"}},
		`Steps[1].Local is "7"`:                    {Steps: []update{{}, {Local: 7}}},
		`ByName[a].Local is "7"`:                   {ByName: map[string]update{"a": {Local: 7}}},
		"Cache is not nil, and arrives as nil":     {Cache: new(int)},
	} {
		found := alterations([]update{{}, command})
		require.Len(t, found, 1, want)
		require.Contains(t, found[0], "command 2 does not arrive as it was sent: Commands[1]."+want)
	}
}

func TestAlterationsNameARefusedCommand(t *testing.T) {
	found := alterations([]update{{Parent: new(*int)}})
	require.Len(t, found, 1)
	require.Contains(t, found[0], "command 1 would not reach Apply: a **int points to a nil pointer")
}

func TestCommandsThatArriveAreNotReported(t *testing.T) {
	require.Empty(t, alterations([]update{
		{},
		{Tries: new(int), Workers: &[]string{}, Labels: &map[string]string{}, Steps: []update{}},
		{Deadline: new(time.Time), Workers: new([]string), Labels: new(map[string]string), Tags: []string{}},
		{Deadline: new(time.Now()), Name: shouting{"ADA"}, Ratio: math.NaN()},
		{Deadline: new(time.Unix(9, 9).In(time.FixedZone("CET", 3600)))},
		{Amount: new(big.Int).Sub(big.NewInt(1), big.NewInt(1)), Host: netip.MustParseAddr("fe80::1%eth0")},
	}))
}

// The log of a test can only be read from another process.
func TestFindLogsAnAlteredCommand(t *testing.T) {
	const variable = "SYNOD_SERVICETEST_LOGS"
	if os.Getenv(variable) == "" {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), variable+"=1")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Contains(t, string(out), `Commands[1].Local is "7", and arrives as "0"`)
		return
	}
	type machine = service.Machine[update, bool]
	reached := errors.New("the check has gone on to open the machine")
	require.ErrorIs(t, Find[machine, update, bool](t, Config[machine, update]{
		Open:     func(context.Context, *registry.Scope, string) (machine, error) { return nil, reached },
		Commands: []update{{}, {Local: 7}},
		State:    func(context.Context, machine) (string, error) { return "", nil },
	}), reached)
}
