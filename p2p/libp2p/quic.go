package libp2p

import (
	"errors"
	"reflect"
	"slices"

	"github.com/quic-go/quic-go"
)

// pausedMax is how many streams in each direction a connection's window has room for. It does not
// follow a higher StreamsPeerMax, since the resource manager does not count that window.
const pausedMax = 32

// limitQUIC gives QUIC the limits of TCP, for the connections that the host dials and for those that
// it accepts. manager is the *quicreuse.ConnManager, which must have no listener yet.
func limitQUIC(c HostConfig, dialling *quic.Config, manager any) error {
	setQUICLimits(dialling, c.StreamsPeerMax)
	if listening := listenerConfig(manager); listening != nil {
		setQUICLimits(listening, c.StreamsPeerMax)
		return nil
	}
	if isQUIC(c.Listen) || slices.ContainsFunc(c.AlsoListen, isQUIC) {
		return errors.New("cannot set the limits of a listener in this version of go-libp2p: use the version that Synod requires, or listen on TCP")
	}
	return nil
}

// listenerConfig returns the configuration of a ConnManager's listeners, or nil if its private field has
// changed. go-libp2p has no option for it, and its LendTransport refuses specific addresses.
func listenerConfig(manager any) *quic.Config {
	field := reflect.ValueOf(manager).Elem().FieldByName("serverConfig")
	if !field.IsValid() || field.Type() != reflect.TypeFor[*quic.Config]() {
		return nil
	}
	return (*quic.Config)(field.UnsafePointer())
}

func setQUICLimits(c *quic.Config, streamsPeerMax int) {
	// The grant is above the resource manager's limit, which refuses with a code, whereas a peer that is granted
	// no stream can only wait. It is no higher than over TCP, because nothing else counts the peer's streams once we
	// have reset them: quic-go keeps their unread bytes until the peer confirms the reset.
	c.MaxIncomingStreams = 2 * int64(streamsPeerMax)
	c.MaxIncomingUniStreams = -1 // none: nobody would read or reset them, so their bytes would stay

	// Unread bytes of one stream must not hold up another. quic-go renews the connection's window only when
	// a quarter of it has been read, so the paused streams may fill less than three quarters. It has its
	// full size from the start, because quic-go lets it grow only while it is read quickly.
	paused := 2 * uint64(min(streamsPeerMax, pausedMax))
	c.InitialStreamReceiveWindow, c.MaxStreamReceiveWindow = windowMin, windowMax
	c.InitialConnectionReceiveWindow = (paused + 1) * windowMax * 4 / 3
	c.MaxConnectionReceiveWindow = c.InitialConnectionReceiveWindow
}
