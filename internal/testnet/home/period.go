package home

import (
	"fmt"
	"time"
)

// Period is like [Duration], but may last for weeks.
type Period time.Duration

// String implements flag.Value.
func (p Period) String() string { return time.Duration(p).String() }

// Type names the type in a command's help.
func (p Period) Type() string { return "duration" }

// Set implements flag.Value.
func (p *Period) Set(text string) error {
	parsed, err := time.ParseDuration(text)
	if err != nil || parsed < 0 {
		return fmt.Errorf("%.80q: want 0 or more, in hours or smaller units, such as 336h for two weeks", text)
	}
	*p = Period(parsed)
	return nil
}

// MarshalText implements encoding.TextMarshaler.
func (p Period) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *Period) UnmarshalText(text []byte) error { return p.Set(string(text)) }
