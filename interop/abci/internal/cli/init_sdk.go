package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

const (
	accountName = "validator"
	accountFile = "account.json" // with the mnemonic

	accountFunds, accountStake = "1000000000000", "1000000000"
)

// sdkBinary is the program of a Cosmos SDK chain.
type sdkBinary string

// run returns the output of a command for a node's directory.
func (b sdkBinary) run(ctx context.Context, home string, args ...string) ([]byte, error) {
	var stdout, stderr bytes.Buffer
	c := exec.CommandContext(ctx, string(b), append(args, "--home", home)...)
	c.Stdout, c.Stderr = &stdout, &stderr
	if err := c.Run(); err != nil {
		return nil, fmt.Errorf("%s: %w%s", strings.Join(c.Args, " "), err, lastLines(stderr.Bytes()))
	}
	if stdout.Len() == 0 { // some chains print their results there
		return stderr.Bytes(), nil
	}
	return stdout.Bytes(), nil
}

// lastLines returns the end of an output, without the stack trace of a panic.
func lastLines(output []byte) string {
	output, _, _ = bytes.Cut(output, []byte("\n\ngoroutine "))
	lines := strings.Split(strings.TrimSpace(string(output)), "\n")
	return strings.TrimRight("\n"+strings.Join(lines[max(0, len(lines)-5):], "\n"), "\n")
}

// initSDK has the chain's own commands write the directories and the genesis.
func (o initOptions) initSDK(ctx context.Context) error {
	var peers []string
	for i := range o.nodes() {
		address, err := o.initSDKNode(ctx, i, peers)
		if err != nil {
			return err
		}
		peers = append(peers, address)
	}
	denom, err := bondDenom(o.nodeHome(0))
	for i := 0; err == nil && i < o.validators; i++ {
		err = o.addSDKValidator(ctx, i, denom)
	}
	if err == nil {
		_, err = sdkBinary(o.binary).run(ctx, o.nodeHome(0), "genesis", "collect-gentxs")
	}
	for i := 0; err == nil && i < o.nodes(); i++ {
		err = cmp.Or(o.copyGenesis(i), o.configureSDKNode(i, denom))
	}
	return err
}

// initSDKNode returns the address for the node's peers.
func (o initOptions) initSDKNode(ctx context.Context, i int, peers []string) (string, error) {
	home := o.nodeHome(i)
	if _, err := sdkBinary(o.binary).run(ctx, home, "init", filepath.Base(home), "--chain-id", o.chainID); err != nil {
		return "", err
	}
	key, err := loadKey(home)
	if err != nil {
		return "", err
	}
	public := key.Public()
	id, err := peerID(public[:])
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s/p2p/%s", settingsAt(o.nodePort(i)).Listen, id),
		createJSON(filepath.Join(home, settingsFile), settings{Consensus: o.consensus, Peers: peers})
}

func bondDenom(home string) (string, error) {
	var genesis struct {
		State struct {
			Staking struct {
				Params struct {
					Denom string `json:"bond_denom"`
				}
			}
		} `json:"app_state"`
	}
	raw, err := os.ReadFile(filepath.Join(home, genesisFile))
	if err == nil {
		err = json.Unmarshal(raw, &genesis)
	}
	return cmp.Or(genesis.State.Staking.Params.Denom, "stake"), err
}

// addSDKValidator adds a funded account and its genesis transaction to the directory of node 0.
func (o initOptions) addSDKValidator(ctx context.Context, i int, denom string) error {
	app, first, home := sdkBinary(o.binary), o.nodeHome(0), o.nodeHome(i)
	created, err := app.run(ctx, home, "keys", "add", accountName, "--keyring-backend", "test", "--output", "json")
	if err != nil {
		return err
	}
	var account struct{ Address string }
	if err := json.Unmarshal(created, &account); err != nil {
		return fmt.Errorf("the output of %s keys add: %w", app, err)
	}
	if _, err := app.run(ctx, first, "genesis", "add-genesis-account", account.Address, accountFunds+denom); err != nil {
		return err
	}
	gentxs := filepath.Join(first, "config", "gentx")
	if err := cmp.Or(createFile(filepath.Join(home, accountFile), created), o.copyGenesis(i), os.MkdirAll(gentxs, 0o700)); err != nil {
		return err
	}
	_, err = app.run(ctx, home, "genesis", "gentx", accountName, accountStake+denom, "--chain-id", o.chainID, "--ip", "127.0.0.1",
		"--keyring-backend", "test", "--output-document", filepath.Join(gentxs, filepath.Base(home)+".json"))
	return err
}

func (o initOptions) copyGenesis(to int) error {
	raw, err := os.ReadFile(filepath.Join(o.nodeHome(0), genesisFile))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(o.nodeHome(to), genesisFile), raw, 0o600)
}

// configureSDKNode gives a node five ports on loopback, and points the chain's commands at them.
func (o initOptions) configureSDKNode(i int, denom string) error {
	config, port := filepath.Join(o.nodeHome(i), "config"), o.nodePort(i)
	url := func(offset int) string { return fmt.Sprintf(`"tcp://127.0.0.1:%d"`, port+offset) }
	client := fmt.Appendf(nil, "chain-id = %q\nkeyring-backend = \"test\"\noutput = \"text\"\nnode = %s\nbroadcast-mode = \"sync\"\n", o.chainID, url(1))
	return cmp.Or(
		editTOML(filepath.Join(config, "config.toml"), map[string]string{
			"p2p.laddr": url(0), "rpc.laddr": url(1), "proxy_app": url(2), "p2p.persistent_peers": `""`,
		}),
		editTOML(filepath.Join(config, "app.toml"), map[string]string{
			"api.enable": "true", "api.address": url(3), "grpc.address": fmt.Sprintf(`"127.0.0.1:%d"`, port+4),
			"minimum-gas-prices": strconv.Quote("0" + denom), "state-sync.snapshot-interval": "100",
		}),
		os.WriteFile(filepath.Join(config, "client.toml"), client, 0o600))
}
