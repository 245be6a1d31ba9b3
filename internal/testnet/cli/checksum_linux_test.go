package cli

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/testnet/bech32address"
)

// runJob runs a program as an interactive shell does: on a terminal, and in a new process group.
func (u donor) runJob(line string, program ...string) (status int, screen string) {
	line = strings.NewReplacer("DIR", u.dir, "PORT", fmt.Sprint(u.port)).Replace(line)
	terminal := openTerminal(u.T)
	cmd := exec.CommandContext(u.Context(), program[0], append(program[1:], strings.Fields(line)...)...)
	cmd.Env = append(os.Environ(), DonorMark+"=1")
	cmd.Stdout, cmd.Stderr = terminal.device, terminal.device
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	require.NoError(u, cmd.Start())
	_ = cmd.Wait() // the status tells
	return cmd.ProcessState.ExitCode(), terminal.close()
}

func TestScriptOnATerminalPaysANewAddressInHexadecimal(t *testing.T) {
	u := newDonor(t)
	u.startNode()
	key := sign.KeyFromSeed([32]byte{78}).Public()
	const script = `"$@" && echo paid`
	status, screen := u.runJob("tx send --home DIR/net --node PORT --from alice --wait --to "+key.String(), "sh", "-c", script, "sh", os.Args[0])
	require.Zero(t, status, screen)
	require.Equal(t, "1\n", u.ok("query --node PORT gifts/"+key.String()))
}

func TestTypedAddressThatIsUnknownNeedsItsChecksum(t *testing.T) {
	u := newDonor(t)
	u.startNode()
	refused := func(line string) {
		status, screen := u.runJob(line, os.Args[0])
		require.NotZero(t, status, screen)
		require.Contains(t, strings.Join(strings.Fields(screen), " "), "may hide a typing mistake")
	}
	accepted := func(line string) {
		status, screen := u.runJob(line, os.Args[0])
		require.Zero(t, status, screen)
	}

	key := sign.KeyFromSeed([32]byte{77}).Public()
	const send = "tx send --home DIR/net --node PORT --from alice --wait "
	for _, command := range []string{send, send + "--payment-id a ", "tx sign --home DIR/net --node PORT --from alice ", signOffline} {
		refused(command + "--to " + key.String())
		refused(command + fmt.Sprintf("--to bob --others [%q]", strings.ToUpper(key.String())))
	}
	accepted(send + fmt.Sprintf("--to %s --memo %v", u.hex, key)) // a key of the wallet, and a text
	accepted(send + "--to " + bech32address.Codec{}.Encode(key))
	accepted(send + "--payment-id a --to " + key.String())
	require.Equal(t, "2\n", u.ok("query --node PORT gifts/"+key.String()))

	u.ok(send + "--to " + sign.KeyFromSeed([32]byte{78}).Public().String()) // no terminal

	g, err := home.ReadGenesis(u.dir + "/net")
	require.NoError(t, err)
	require.NoError(t, os.Remove(u.dir+"/net/node0/"+home.LeaderFile))
	accepted(send + fmt.Sprintf("--to %x", g.Keys[0])) // only the node knows this validator
}
