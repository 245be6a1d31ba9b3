// Package table calls the names in the table of calls that the fixtures of the rules leave out.
package table

import (
	"bufio"
	"crypto/tls"
	"database/sql"
	"fmt"
	"io"
	"io/fs"
	"io/ioutil"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"kit/stm"
)

var (
	reader *bufio.Reader
	writer *bufio.Writer
	cmd    *exec.Cmd
)

func streams(tx *stm.Tx) {
	reader.Discard(1)               // want `\[io\]`
	reader.ReadByte()               // want `\[io\]`
	reader.WriteTo(nil)             // want `\[io\]`
	writer.Flush()                  // want `\[io\]`
	writer.ReadFrom(nil)            // want `\[io\]`
	fmt.Scan()                      // want `\[io\]`
	fmt.Scanf("")                   // want `\[io\]`
	fmt.Scanln()                    // want `\[io\]`
	fmt.Fscan(reader)               // want `\[io\]`
	io.Copy(writer, nil)            // want `\[io\]`
	io.CopyBuffer(writer, nil, nil) // want `\[io\]`
	io.CopyN(writer, nil, 1)        // want `\[io\]`
	io.ReadAtLeast(reader, nil, 1)  // want `\[io\]`
	io.ReadFull(reader, nil)        // want `\[io\]`
}

func files(tx *stm.Tx) {
	fs.File(nil).Close()         // want `\[io\]`
	fs.Glob(nil, "")             // want `\[io\]`
	fs.ReadDir(nil, "")          // want `\[io\]`
	fs.Stat(nil, "")             // want `\[io\]`
	fs.WalkDir(nil, "", nil)     // want `\[io\]`
	ioutil.ReadDir("")           // want `\[io\]`
	ioutil.TempDir("", "")       // want `\[io\]`
	ioutil.TempFile("", "")      // want `\[io\]`
	ioutil.WriteFile("", nil, 0) // want `\[io\]`
	new(os.Root).Close()         // want `\[io\]`
	filepath.Abs("")             // want `\[io\]`
	filepath.EvalSymlinks("")    // want `\[io\]`
	filepath.Walk("", nil)       // want `\[io\]`
	filepath.WalkDir("", nil)    // want `\[io\]`
	syscall.Open("", 0, 0)       // want `\[io\]`
	syscall.Read(0, nil)         // want `\[io\]`
	syscall.Write(0, nil)        // want `\[io\]`
	syscall.Close(0)             // want `\[io\]`
}

func processes(tx *stm.Tx) {
	new(os.Process).Wait()         // want `\[io\]`
	exec.LookPath("")              // want `\[io\]`
	cmd.Start()                    // want `\[io\]`
	cmd.Wait()                     // want `\[io\]`
	cmd.Output()                   // want `\[io\]`
	cmd.CombinedOutput()           // want `\[io\]`
	cmd.StdinPipe()                // want `\[io\]`
	cmd.StdoutPipe()               // want `\[io\]`
	cmd.StderrPipe()               // want `\[io\]`
	syscall.Exec("", nil, nil)     // want `\[io\]`
	syscall.ForkExec("", nil, nil) // want `\[io\]`
	syscall.Exit(0)                // want `\[io\]`
}

func databases(tx *stm.Tx) {
	new(sql.Conn).Close() // want `\[io\]`
	new(sql.Row).Scan()   // want `\[io\]`
	new(sql.Rows).Next()  // want `\[io\]`
	new(sql.Stmt).Exec()  // want `\[io\]`
	new(sql.Tx).Commit()  // want `\[io\]`
}

func logs(tx *stm.Tx) {
	log.Fatal()                    // want `\[io\]`
	log.Panic()                    // want `\[io\]`
	log.Output(0, "")              // want `\[io\]`
	log.Default().Fatal()          // want `\[io\]`
	log.Default().Panic()          // want `\[io\]`
	log.Default().Output(0, "")    // want `\[io\]`
	slog.Debug("")                 // want `\[io\]`
	slog.Warn("")                  // want `\[io\]`
	slog.Error("")                 // want `\[io\]`
	slog.Log(nil, 0, "")           // want `\[io\]`
	slog.Default().Debug("")       // want `\[io\]`
	slog.Default().Info("")        // want `\[io\]`
	slog.Default().Warn("")        // want `\[io\]`
	slog.Default().Log(nil, 0, "") // want `\[io\]`
}

func sockets(tx *stm.Tx) {
	net.Listen("", "")                        // want `\[io\]`
	net.LookupHost("")                        // want `\[io\]`
	net.ResolveIPAddr("", "")                 // want `\[io\]`
	net.Interfaces()                          // want `\[io\]`
	net.FileConn(nil)                         // want `\[io\]`
	net.FileListener(nil)                     // want `\[io\]`
	net.FilePacketConn(nil)                   // want `\[io\]`
	new(net.Dialer).Dial("", "")              // want `\[io\]`
	new(net.ListenConfig).Listen(nil, "", "") // want `\[io\]`
	new(net.Resolver).LookupHost(nil, "")     // want `\[io\]`
	net.PacketConn(nil).Close()               // want `\[io\]`
	new(net.TCPConn).CloseRead()              // want `\[io\]`
	new(net.UDPConn).ReadFrom(nil)            // want `\[io\]`
	new(net.UnixConn).CloseRead()             // want `\[io\]`
	new(net.TCPListener).Accept()             // want `\[io\]`
	tls.Dial("", "", nil)                     // want `\[io\]`
	tls.Listen("", "", nil)                   // want `\[io\]`
}

func web(tx *stm.Tx) {
	http.Head("")                             // want `\[io\]`
	http.Post("", "", nil)                    // want `\[io\]`
	http.PostForm("", nil)                    // want `\[io\]`
	http.ListenAndServe("", nil)              // want `\[io\]`
	http.Serve(nil, nil)                      // want `\[io\]`
	http.Error(nil, "", 0)                    // want `\[io\]`
	http.NotFound(nil, nil)                   // want `\[io\]`
	http.Redirect(nil, nil, "", 0)            // want `\[io\]`
	http.Handler(nil).ServeHTTP(nil, nil)     // want `\[io\]`
	http.HandlerFunc(nil).ServeHTTP(nil, nil) // want `\[io\]`
	new(http.ServeMux).ServeHTTP(nil, nil)    // want `\[io\]`
	new(http.Server).Close()                  // want `\[io\]`
	http.RoundTripper(nil).RoundTrip(nil)     // want `\[io\]`
	new(http.Transport).RoundTrip(nil)        // want `\[io\]`
}
