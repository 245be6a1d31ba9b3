package table

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand"
	v2 "math/rand/v2"
	"net"
	"net/http"
	"os"
	"sync"
	"testing"

	"kit/env"
	"kit/stm"
)

func withoutEffect(tx *stm.Tx) {
	os.DirFS("")
	os.Expand("", nil)
	os.Getpagesize()
	os.TempDir()
	os.IsExist(nil)
	os.IsPathSeparator(0)
	os.IsPermission(nil)
	os.IsTimeout(nil)
	os.NewSyscallError("", nil)
	os.Stdin.Fd()
	os.Stdin.Name()
	new(os.Root).Name()
	net.Conn(nil).LocalAddr()
	net.PacketConn(nil).LocalAddr()
	net.Listener(nil).Addr()
	new(net.TCPListener).Addr()
	new(net.Dialer).MultipathTCP()
	new(net.Dialer).SetMultipathTCP(true)
	new(net.ListenConfig).MultipathTCP()
	new(net.ListenConfig).SetMultipathTCP(true)
	new(tls.Conn).ConnectionState()
	new(tls.Conn).LocalAddr()
	new(tls.Conn).RemoteAddr()
	http.ResponseWriter(nil).Header()
	env.WithCancel(nil)
	env.WithCancelCause(nil)
	env.WithFaults(nil)
}

func onWhatTheBodyHasMade(tx *stm.Tx) {
	rand.NewZipf(rand.New(rand.NewSource(1)), 2, 1, 1)
	new(rand.Rand).Int()
	v2.NewZipf(nil, 2, 1, 1)
	v2.NewPCG(1, 1).Uint64()
	v2.NewChaCha8([32]byte{}).Uint64()
	r, w := new(bufio.Reader), new(bufio.Writer)
	r.Discard(1)
	r.ReadByte()
	r.WriteTo(w)
	w.ReadFrom(r)
	w.Flush()
	fmt.Fscan(r)
	io.Copy(w, r)
	io.CopyBuffer(w, r, nil)
	io.CopyN(w, r, 1)
	io.WriteString(w, "")
	io.ReadAll(r)
	io.ReadAtLeast(r, nil, 1)
	io.ReadFull(r, nil)
}

func keptForLater(tx *stm.Tx) {
	sync.OnceValue(func() any { return os.Remove("") })
	sync.OnceValues(func() (string, error) { return os.Getwd() })
	testing.TB(nil).Cleanup(func() { fmt.Println() })
	stm.NewVar(func() { fmt.Println() }).Init(func() { fmt.Println() })
}
