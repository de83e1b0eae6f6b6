package kindcluster

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os/exec"
	"slices"
	"sync"
	"time"
)

// tunnel forwards a loopback port of this machine to a port of a node through `docker exec` or its equivalent. It needs neither a route to the
// node nor a port that was published in advance, so it works with Docker Desktop, rootless engines and existing clusters.
type tunnel struct {
	listener   net.Listener
	cancel     context.CancelFunc
	goroutines sync.WaitGroup
}

// relayScript returns a bash script that connects stdin and stdout to a local port until either side closes. Node images lack socat and nc.
func relayScript(port int64) string {
	return fmt.Sprintf("exec 3<>/dev/tcp/127.0.0.1/%d || exit; cat <&0 >&3 & cat <&3 & wait -n; kill $(jobs -p)", port)
}

// openTunnel listens on a loopback port, and runs a command from newRelay for each connection that it accepts.
func openTunnel(newRelay func(context.Context) *exec.Cmd) (*tunnel, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	t := &tunnel{listener: listener, cancel: cancel}
	t.goroutines.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			t.goroutines.Go(func() { t.forward(conn, newRelay(ctx)) })
		}
	})
	return t, nil
}

// forward serves one connection. The client sees any failure as a closed connection.
func (t *tunnel) forward(conn net.Conn, relay *exec.Cmd) {
	defer conn.Close()
	stdin, err := relay.StdinPipe() // not relay.Stdin = conn, because Run would then block on the client after the relay exits
	if err != nil {
		return
	}
	// On cancellation, close stdin, because killing the local `docker exec` process would not stop the relay on the node.
	relay.Stdout, relay.Cancel, relay.WaitDelay = conn, stdin.Close, 5*time.Second
	t.goroutines.Go(func() {
		_, _ = io.Copy(stdin, conn)
		stdin.Close()
	})
	_ = relay.Run()
}

func (t *tunnel) close() {
	t.listener.Close()
	t.cancel()
	t.goroutines.Wait()
}

// isOnLocalSubnet reports whether address is in the subnet of a local interface, and so can be reached without the default gateway.
func isOnLocalSubnet(address netip.Addr) bool {
	localAddrs, _ := net.InterfaceAddrs() // after an error the result is false, so callers do not connect directly
	return slices.ContainsFunc(localAddrs, func(a net.Addr) bool {
		subnet, ok := a.(*net.IPNet)
		return ok && subnet.Contains(address.AsSlice())
	})
}
