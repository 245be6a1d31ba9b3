//go:build linux

// Slowlink returns the packets that are routed into a TUN device after a delay, and loses some. It
// stands in for netem, which not every kernel has.
package main

import (
	"bytes"
	"flag"
	"log"
	"math/rand/v2"
	"time"

	"golang.org/x/sys/unix"
)

const queueMax = 4096 // packets; the device drops further ones

type packet struct {
	data []byte
	due  time.Time
}

func main() {
	name := flag.String("device", "", "an existing TUN device")
	delay := flag.Duration("delay", 0, "of each packet")
	loss := flag.Float64("loss", 0, "the share of packets that is lost")
	flag.Parse()

	device, err := unix.Open("/dev/net/tun", unix.O_RDWR, 0)
	must(err)
	request, err := unix.NewIfreq(*name)
	must(err)
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	must(unix.IoctlIfreq(device, unix.TUNSETIFF, request))

	queue := make(chan packet, queueMax)
	go func() {
		for p := range queue {
			time.Sleep(time.Until(p.due))
			_, _ = unix.Write(device, p.data) // a failure is one more loss
		}
	}()
	buffer := make([]byte, 1<<16)
	for {
		n, err := unix.Read(device, buffer)
		must(err)
		if rand.Float64() >= *loss {
			queue <- packet{bytes.Clone(buffer[:n]), time.Now().Add(*delay)}
		}
	}
}

func must(err error) {
	if err != nil {
		log.Fatal("slowlink: ", err)
	}
}
