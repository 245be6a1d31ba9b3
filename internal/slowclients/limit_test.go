package slowclients

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// The server has no timeouts, so only Limit can make room.
func TestSlowClientMakesRoom(t *testing.T) {
	const head = " HTTP/1.1\r\nHost: x\r\n"
	for name, slow := range map[string]string{
		"silent": "",
		"header": "GET /" + head,
		"body":   "POST /" + head + "Content-Length: 9\r\n\r\n1",
		"idle":   "GET /" + head + "\r\n",
		"reader": "GET /endless" + head + "\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			work := make(chan struct{})
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, err := io.ReadAll(r.Body)
				for err == nil && r.URL.Path == "/endless" {
					_, err = w.Write(make([]byte, 64<<10))
				}
				if r.URL.Path == "/work" {
					work <- struct{}{}
					select {
					case <-work:
					case <-r.Context().Done():
					}
				}
			}))
			server.Listener = Limit(t.Context(), server.Config, server.Listener, 2)
			server.Start()
			t.Cleanup(server.Close)
			send := func(text string) *bufio.Reader {
				c, err := net.Dial("tcp", server.Listener.Addr().String())
				require.NoError(t, err)
				t.Cleanup(func() { c.Close() })
				require.NoError(t, c.SetDeadline(time.Now().Add(30*time.Second)))
				_, err = io.WriteString(c, text)
				require.NoError(t, err)
				return bufio.NewReader(c)
			}
			working := send("POST /work" + head + "Content-Length: 1\r\n\r\n1")
			<-work
			dropped := send(slow)
			_, err := http.ReadResponse(send("GET /"+head+"\r\n"), nil)
			require.NoError(t, err)
			_, err = io.Copy(io.Discard, dropped)
			require.NoError(t, err)
			close(work)
			_, err = http.ReadResponse(working, nil)
			require.NoError(t, err, "a client that waits for the server stays")
		})
	}
}
