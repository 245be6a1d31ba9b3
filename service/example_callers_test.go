package service_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

func ExampleAdmitFunc() {
	alone(func(ctx context.Context, s *registry.Scope, config service.Config) error {
		state, clientDir := counters{service.NewMap[string, int]()}, filepath.Join(config.Dir, "client")
		clientID, err := service.Init(clientDir)
		if err != nil {
			return err
		}
		const count service.Query[string, int] = "count"
		config.Authorize = func(service.ID) service.Access { return service.WriteAccess }

		config.Admit = service.AdmitFunc(func(peer service.ID, name string) error {
			if name != string(peer) {
				return errors.New("not your counter")
			}
			return nil
		})
		config.Queries = []service.Handler{count.HandleFrom(func(tx *stm.Tx, peer service.ID, name string) (int, error) {
			if name != string(peer) {
				return 0, service.ErrDenied
			}
			n, _ := state.Get(tx, name)
			return n, nil
		})}

		replica, err := service.Open(ctx, s, config, state)
		if err != nil {
			return err
		}
		client, err := service.Dial[string, int](ctx, s, service.ClientConfig{Dir: clientDir, Peers: replica.Node().Addresses()})
		if err != nil {
			return err
		}
		for _, name := range []string{string(clientID), "another"} {
			fmt.Println(client.Propose(ctx, name))
			fmt.Println(count.Ask(ctx, client, name))
		}
		return nil
	})
	// Output:
	// 1 <nil>
	// 1 <nil>
	// 0 service: access denied: not your counter
	// 0 service: access denied
}

// notes keeps each owner's last note.
type notes struct{ *service.Map[string, note] }

type note struct {
	Owner     sign.PublicKey
	Serial    uint64 // rises, so that nobody can replay the command
	Text      string
	Signature sign.Signature
}

func (n note) content() []byte { return fmt.Appendf(nil, "%d %q", n.Serial, n.Text) }

func noteDomain() sign.Domain { return sign.Domain{Kind: "notes of cluster default", Version: 1} }

func (m notes) Apply(ctx context.Context, _ uint64, n note) (bool, error) {
	if noteDomain().Verify(n.Owner, n.content(), n.Signature) != nil {
		return false, service.Reject(errors.New("wrong signature"))
	}
	return stm.Atomically(ctx, func(tx *stm.Tx) (bool, error) {
		if last, _ := m.Get(tx, n.Owner.String()); n.Serial <= last.Serial {
			return false, service.Reject(errors.New("the serial is used up"))
		}
		m.Set(tx, n.Owner.String(), n)
		return true, nil
	})
}

// A signed command cannot be forged, not even by a member.
func Example_signedCommands() {
	alone(func(ctx context.Context, s *registry.Scope, config service.Config) error {
		replica, err := service.Open(ctx, s, config, notes{service.NewMap[string, note]()})
		if err != nil {
			return err
		}
		key := sign.KeyFromSeed([32]byte{1})
		n := note{Owner: key.Public(), Serial: 1, Text: "mine"}
		n.Signature = noteDomain().Sign(key, n.content())
		fmt.Println(replica.Propose(ctx, n))
		fmt.Println(replica.Propose(ctx, n))
		n.Serial, n.Text = 2, "forged"
		fmt.Println(replica.Propose(ctx, n))
		return nil
	})
	// Output:
	// true <nil>
	// false the serial is used up
	// false wrong signature
}
