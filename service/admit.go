package service

import (
	"fmt"
	"reflect"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/service/internal/codec"
	"github.com/synodkit/synod/service/internal/session"
)

// Admitter decides which client may send which command. Its zero value admits all. See Config.Admit.
type Admitter struct {
	command reflect.Type // a pointer
	admit   func(peer ID, command any) error
}

// AdmitFunc returns the Admitter that calls f, where C is the machine's command type. The text of its
// error reaches the client under [ErrDenied], and so does the value of its panic. f runs concurrently,
// may see a command more than once, and must not block. It need not be deterministic.
func AdmitFunc[C any](f func(peer ID, command C) error) Admitter {
	return Admitter{reflect.TypeFor[*C](), func(peer ID, command any) error { return f(peer, *command.(*C)) }}
}

func (a Admitter) enabled() bool { return a.admit != nil }

func (a Admitter) validate(commands *codec.Schema) error {
	if a.enabled() && a.command != reflect.TypeOf(commands.New()) {
		return fmt.Errorf("%w: Admit takes a %v, and the machine a %v", ErrConfig, a.command.Elem(), commands)
	}
	return nil
}

// check returns the first refusal of a batch's commands.
func (a Admitter) check(peer ID, batch session.Batch, commands *codec.Schema, decoding codec.Check) (err error) {
	defer func() {
		if r := recover(); seam.IsKill(r) {
			panic(r)
		} else if r != nil {
			err = fmt.Errorf("%w: Config.Admit panicked: %v", ErrDenied, r)
		}
	}()
	for _, raw := range batch.Commands {
		command := commands.New()
		if err := commands.Decode(raw, command, decoding); err != nil {
			return fmt.Errorf("%w: %v", ErrUnknownCommand, err)
		}
		if err := a.admit(peer, command); err != nil {
			return fmt.Errorf("%w: %v", ErrDenied, err)
		}
	}
	return nil
}
