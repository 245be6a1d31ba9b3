package toggle

import (
	"os"
	"sync"
)

// The environment variables that control the switch.
const (
	Off = "SYNOD_PLANT_OFF"
	Log = "SYNOD_PLANT_LOG"
)

var process = switchboard{off: os.Getenv(Off), log: os.Getenv(Log), acted: map[string]bool{}}

// When returns the condition of a check, or false if the check is disabled.
func When(check string, condition bool) bool {
	return condition && process.acts(check)
}

// Unless returns a condition that input must meet, or true if the check is disabled.
func Unless(check string, condition bool) bool {
	return condition || !process.acts(check)
}

// Call runs a step, unless the check is disabled.
func Call(check string, step func() error) error {
	if !process.acts(check) {
		return nil
	}
	return step()
}

// Pick returns the safe value, or the other one if the check is disabled.
func Pick[T any](check string, safe, other T) T {
	if !process.acts(check) {
		return other
	}
	return safe
}

type switchboard struct {
	off, log string
	mutex    sync.Mutex
	acted    map[string]bool
}

// acts records that a check is about to act, and reports whether it may.
func (s *switchboard) acts(check string) bool {
	if s.log == "" {
		return check != s.off
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if !s.acted[check] {
		s.acted[check] = true
		if err := appendLine(s.log, check); err != nil {
			panic(err)
		}
	}
	return check != s.off
}

func appendLine(path, line string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = file.WriteString(line + "\n")
	return err
}
