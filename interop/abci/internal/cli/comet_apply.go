package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/synodkit/synod/interop/abci/internal/pace"
	"github.com/synodkit/synod/node/health"
)

const (
	paceKey     = "consensus.timeout_commit"
	skipPaceKey = "consensus.skip_timeout_commit"
	txBytesMax  = 1 << 20 // see abci.MempoolConfig

	cometProposeTimeout = 3 * time.Second // its default, which applications may use up in PrepareProposal
)

// applyComet applies each key of cometFile that is not at its default, or else refuses it or warns of it.
// The pace applies at its default too, since applications count blocks.
func (o *startOptions) applyComet(sdkHome bool, given func(flag string) bool) error {
	path := filepath.Join(o.home, cometFile)
	values, err := readCometValues(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil { // the file may ask for a protection
		return fmt.Errorf("%s: %w", path, err)
	}
	keys := keysFor(values)
	if _, stated := values[paceKey]; !stated {
		values[paceKey] = keys[paceKey].defaultValue
	}
	if given("interval") {
		delete(values, paceKey)
		delete(values, skipPaceKey)
	}
	if given("timeout") {
		delete(values, "consensus.timeout_propose")
	}
	var refusals []error
	for _, name := range slices.Sorted(maps.Keys(values)) {
		key, known := keys[name]
		var ignored error
		switch {
		case !known:
			ignored = errors.New("CometBFT 0.38 to 0.40 have no such key")
		case key.treatment == "holds", key.isDefault(values[name]) && name != paceKey:
		case key.treatment == "warns":
			ignored = errors.New(cmp.Or(key.advice, "it has no counterpart"))
		case key.treatment == "basic":
			ignored = checkBasic(name, values[name], sdkHome)
		case key.treatment == "refused":
			if err := o.refuse(name, key); err != nil {
				refusals = append(refusals, err)
				continue
			}
			ignored = errors.New(key.advice)
		default:
			ignored = o.applyKey(name, values)
		}
		if ignored == nil {
			continue
		}
		o.log.Warn(fmt.Sprintf("ignoring %s in %s: %v", name, cometFile, ignored)) // a value may be a secret
		if key.protects {
			o.unprotected = append(o.unprotected, name)
		}
	}
	return errors.Join(refusals...)
}

// checkBasic returns why loadCometConfig leaves out a value, or nil.
func checkBasic(name, value string, sdkHome bool) error {
	switch {
	case !sdkHome:
		return errors.New("the genesis is not in the Cosmos SDK's format; use flags or " + settingsFile)
	case name == "proxy_app" && !strings.Contains(value, ":"):
		return errors.New("there are no built-in applications")
	case strings.HasSuffix(name, ".laddr") && value == "":
		return errors.New("the node always listens, by default on loopback")
	}
	return nil
}

// applyKey changes nothing if it returns an error.
func (o *startOptions) applyKey(name string, values cometValues) error {
	c := &o.config
	switch value := values[name]; name {
	case "moniker":
		c.Moniker = value
		return nil
	case paceKey, skipPaceKey:
		return o.applyPace(values)
	case "consensus.timeout_propose":
		return setDuration(&c.Timeout, value)
	case "statesync.trust_period":
		return setDuration(&c.TrustPeriod, value)
	case "mempool.size":
		return setCount(&c.Mempool.TxsMax, value, math.MaxInt)
	case "mempool.max_txs_bytes":
		return setCount(&c.Mempool.BytesMax, value, math.MaxInt)
	case "mempool.max_tx_bytes":
		return setCount(&c.Mempool.TxBytesMax, value, txBytesMax)
	case "mempool.recheck":
		return setOpposite(&c.Mempool.NoRecheck, value)
	case "mempool.broadcast":
		return setOpposite(&c.Mempool.NoBroadcast, value)
	case "rpc.max_open_connections":
		return setCount(&o.server.clientsMax, value, math.MaxInt)
	case "rpc.max_header_bytes":
		return setCount(&o.server.headerBytesMax, value, math.MaxInt32)
	case "rpc.max_body_bytes":
		return setCount(&c.RPC.RequestBytesMax, value, math.MaxInt)
	case "rpc.max_request_batch_size":
		return setCount(&c.RPC.BatchMax, value, math.MaxInt)
	case "rpc.max_subscription_clients":
		return setCount(&c.RPC.WebsocketsMax, value, math.MaxInt)
	case "rpc.max_subscriptions_per_client":
		return setCount(&c.RPC.SubscriptionsMax, value, math.MaxInt)
	case "rpc.timeout_broadcast_tx_commit":
		return setDuration(&c.RPC.BroadcastWait, value)
	case "rpc.tls_cert_file", "rpc.tls_key_file":
		return o.applyTLS(values["rpc.tls_cert_file"], values["rpc.tls_key_file"])
	}
	return errors.ErrUnsupported
}

func (o *startOptions) applyPace(values cometValues) error {
	var pause time.Duration
	if err := setDuration(&pause, values[paceKey]); err != nil {
		return err
	}
	skip, err := strconv.ParseBool(cmp.Or(values[skipPaceKey], "false"))
	if err != nil {
		return err
	}
	c := &o.config
	if skip { // the pause ends once all have signed
		c.CommitWait = cmp.Or(c.CommitWait, min(pause, time.Hour))
		pause = time.Millisecond
	}
	c.EmptyInterval = cmp.Or(c.EmptyInterval, pause)
	c.Interval = min(pause, c.EmptyInterval)
	if c.Interval == pause { // no flag has sped the chain up
		c.EnforceInterval = !skip
		forCommit := pace.AtMost(pace.CommitTimeout(c.Protocol, c.CommitWait), c.TimeoutMax)
		c.Timeout = cmp.Or(c.Timeout, max(cometProposeTimeout, 2*pause, forCommit)) // see abci.Config.EnforceInterval
	}
	return nil
}

func (o *startOptions) applyTLS(certFile, keyFile string) error {
	if certFile == "" || keyFile == "" {
		return errors.New("TLS needs both tls_cert_file and tls_key_file")
	}
	resolve := func(path string) string {
		if filepath.IsAbs(path) {
			return path
		}
		return filepath.Join(o.home, "config", path)
	}
	o.server.certFile = resolve(certFile)
	o.server.keyFile = resolve(keyFile)
	return nil
}

func setCount(to *int, value string, limit int) error {
	n, err := strconv.Atoi(value)
	if err != nil || n < 1 || n > limit {
		return fmt.Errorf("it is %q, want 1 to %d", value, limit)
	}
	*to = n
	return nil
}

func setDuration(to *time.Duration, value string) error {
	d, err := time.ParseDuration(value)
	if err != nil || d < 0 {
		return fmt.Errorf("it is %q, want a duration such as 5s", value)
	}
	*to = max(d, time.Millisecond) // 0 would select the node's default
	return nil
}

func setOpposite(to *bool, value string) error {
	on, err := strconv.ParseBool(value)
	if err != nil {
		return fmt.Errorf("it is %q, want true or false", value)
	}
	*to = !on
	return nil
}

func ignoredSettings(names []string) health.Condition {
	return health.Condition{
		Kind: "ignored_settings", Warning: true,
		Cause:  fmt.Sprintf("these settings in %s do not protect the node: %s", cometFile, strings.Join(names, ", ")),
		Remedy: "follow the advice at the start of the log, or remove them",
	}
}
