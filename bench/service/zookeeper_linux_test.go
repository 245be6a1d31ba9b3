package service

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
)

const zooKeeperJar = "/usr/share/java/zookeeper.jar"

// On two cores, the JVM's compiler needs over a minute. Until then, ZooKeeper is slower than it is in use.
var warmUp = flag.Duration("jvm-warmup", 75*time.Second, "how long ZooKeeper runs under load before it is measured")

func startZooKeeper(b *testing.B) (c cluster) {
	if _, err := os.Stat(zooKeeperJar); err != nil {
		b.Skip(err)
	}
	addresses := freeAddresses(9)
	config := "tickTime=2000\ninitLimit=10\nsyncLimit=5\nmaxClientCnxns=0\nadmin.enableServer=false\n"
	for i := range 3 {
		_, electionPort, _ := strings.Cut(addresses[6+i], ":")
		config += fmt.Sprintf("server.%d=%s:%s;%s\n", i+1, addresses[3+i], electionPort, addresses[i])
	}
	for i := range 3 {
		dir := b.TempDir()
		check(os.WriteFile(filepath.Join(dir, "myid"), fmt.Append(nil, i+1), 0o600))
		check(os.WriteFile(filepath.Join(dir, "zoo.cfg"), []byte(config+"dataDir="+dir+"\n"), 0o600))
		c.servers = append(c.servers, start(b, nil, "java", "-Xmx1g", "-XX:-UsePerfData", "-cp", "/usr/share/java/slf4j-nop.jar:"+zooKeeperJar,
			"org.apache.zookeeper.server.quorum.QuorumPeerMain", filepath.Join(dir, "zoo.cfg")))
	}
	leader := awaitLeader(b, func(i int) bool { return zooKeeperLeads(addresses[i]) })
	c.connect = func(b *testing.B) writer {
		conn, _, err := zk.Connect(addresses[leader:leader+1], 30*time.Second, zk.WithLogger(log.New(io.Discard, "", 0)))
		check(err)
		b.Cleanup(conn.Close)
		return func(key string, value []byte) error {
			for {
				if _, err := conn.Set(key, value, -1); !errors.Is(err, zk.ErrNoNode) {
					return err
				}
				if _, err := conn.Create(key, value, 0, zk.WorldACL(zk.PermAll)); !errors.Is(err, zk.ErrNodeExists) {
					return err
				}
			}
		}
	}
	runFor(*warmUp, slices.Repeat([]writer{c.connect(b)}, 128)) // creates the keys, and lets the JIT compile
	return c
}

func zooKeeperLeads(address string) bool {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return false
	}
	defer conn.Close()
	check(conn.SetDeadline(time.Now().Add(time.Second)))
	fmt.Fprint(conn, "srvr")
	answer, _ := io.ReadAll(conn) // it may not serve yet
	return bytes.Contains(answer, []byte("Mode: leader"))
}
