package standing

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// forwardConnections proxies connections to a TCP address until the listener is closed. A listener stays in the network namespace
// where it was opened, so a listener opened on the host gives access to the lab's namespaces.
func forwardConnections(l *net.TCPListener, to string) {
	for {
		c, err := l.AcceptTCP()
		switch {
		case err == nil:
			go forwardConn(c, to)
		case errors.Is(err, net.ErrClosed):
			return
		default: // probably temporary: too many open files, or an aborted connection
			time.Sleep(5 * time.Millisecond)
		}
	}
}

// forwardConn connects the client to the given TCP address, and copies data in both directions. Each direction is closed separately.
func forwardConn(client *net.TCPConn, to string) {
	defer client.Close()
	var dialer net.Dialer
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	c, err := dialer.DialContext(ctx, "tcp", to)
	if err != nil {
		return
	}
	upstream := c.(*net.TCPConn)
	defer upstream.Close()
	var both sync.WaitGroup
	both.Go(func() { copyOneWay(upstream, client) })
	both.Go(func() { copyOneWay(client, upstream) })
	both.Wait()
}

func copyOneWay(to, from *net.TCPConn) {
	if _, err := io.Copy(to, from); err != nil { // one connection is broken, so the other direction is finished too
		to.Close()
		from.Close()
		return
	}
	_ = to.CloseWrite()
}
