// Command bench measures bank sends on four validators of one Cosmos SDK application, on CometBFT
// 0.38 and on Synod. CometBFT runs inside the application, and Synod beside it on a Unix socket.
//
//	go run ./bench -app PATH/sdkapp -node PATH/synod-abci
//
// Each setting starts from the same genesis and gets the same signed transactions, spread over all
// nodes. Both sides sync to disk, recheck their mempools and index all events. Latency is the time
// from broadcast_tx_sync until that node announces the block, with random arrivals at a low rate.
// The rate comes from clients that each wait for one send before the next. The recipient's balance
// must account for every send. The last line compares the best setting of each side for each measure.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"syscall"
	"time"
)

type options struct {
	app, node, only               string
	port, clients, sends, samples int
	gap                           time.Duration
}

// setting is one tuning of one side.
type setting struct {
	comet         bool
	pause         string // between blocks
	gossip, flush string // CometBFT's peer_gossip_sleep_duration and flush_throttle_timeout
}

func (s setting) String() string {
	if s.comet {
		return fmt.Sprintf("cometbft commit=%s gossip=%s flush=%s", s.pause, s.gossip, s.flush)
	}
	return "synod interval=" + s.pause
}

func settings() []setting {
	return []setting{
		{true, "0s", "2ms", "0s"}, {pause: "1ms"}, {true, "10ms", "5ms", "1ms"}, {pause: "300ms"}, {true, "300ms", "10ms", "10ms"},
	}
}

func main() {
	var o options
	flag.StringVar(&o.app, "app", "sdkapp", "the application's program")
	flag.StringVar(&o.node, "node", "synod-abci", "Synod's program")
	flag.StringVar(&o.only, "only", "", "run the settings that match this regular expression")
	flag.IntVar(&o.port, "port", 27656, "the first of 40 ports on loopback")
	flag.IntVar(&o.clients, "clients", 600, "clients that measure the rate")
	flag.IntVar(&o.sends, "sends", 3, "sends of each client")
	flag.IntVar(&o.samples, "samples", 100, "sends that measure latency")
	flag.DurationVar(&o.gap, "gap", 50*time.Millisecond, "mean time between those sends")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := o.run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func (o options) run(ctx context.Context) error {
	only, err := regexp.Compile(o.only)
	if err != nil {
		return err
	}
	chosen := slices.DeleteFunc(settings(), func(s setting) bool { return !only.MatchString(s.String()) })
	if min(o.clients, o.sends, o.samples, len(chosen)) < 1 {
		return errors.New("want at least one client, send, sample and setting")
	}
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	txs, err := o.prepare(ctx, dir)
	if err != nil {
		return err
	}
	rates, medians := map[bool][]float64{}, map[bool][]float64{}
	for _, s := range chosen {
		r, err := o.measure(ctx, dir, s, txs)
		if err != nil {
			return fmt.Errorf("%v: %w", s, err)
		}
		median, p90 := r.latencies[o.samples/2].Seconds()*1000, r.latencies[o.samples*9/10].Seconds()*1000
		fmt.Printf("%-46v %5.0f sends/s   median %6.1f ms   p90 %6.1f ms   CPU in all %5.1f s\n", s, r.rate, median, p90, r.cpu.Seconds())
		rates[s.comet], medians[s.comet] = append(rates[s.comet], r.rate), append(medians[s.comet], median)
	}
	if len(rates) == 2 {
		fmt.Printf("Synod / CometBFT: rate %.2f, median latency %.2f\n",
			slices.Max(rates[false])/slices.Max(rates[true]), slices.Min(medians[false])/slices.Min(medians[true]))
	}
	return nil
}
