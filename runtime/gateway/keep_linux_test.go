package gateway_test

import (
	"net"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/gateway"
)

// keep has g keep a new listener, closes the agent's own, and returns its address.
func keep(t *testing.T, g runtime.Gateway, name string) string {
	t.Helper()
	l := testkit.Listen(t)
	testkit.Must(t, g.Keep(name, l.(*net.TCPListener)))
	testkit.Must(t, l.Close())
	return l.Addr().String()
}

func refuses(address string) bool {
	c, err := net.Dial("tcp", address)
	if err == nil {
		c.Close()
	}
	return err != nil
}

func TestNextAgentInheritsPorts(t *testing.T) {
	path := serve(t, time.Minute)
	first := open(t, path)
	needed, unneeded := keep(t, first, ":443"), keep(t, first, ":81")
	testkit.Must(t, first.Close())
	waiting, err := net.Dial("tcp", needed)
	testkit.Must(t, err)
	defer waiting.Close()

	next := open(t, path)
	l, err := next.Inherit(":443")
	testkit.Must(t, err)
	testkit.Must(t, next.Release(""))
	c, err := l.Accept()
	testkit.Must(t, err)
	defer c.Close()
	if got, want := c.RemoteAddr().String(), waiting.LocalAddr().String(); got != want {
		t.Errorf("the next agent accepts %s, want the client that has waited, %s", got, want)
	}
	testkit.Must(t, l.Close())
	if _, err := next.Inherit(":81"); err == nil || !refuses(unneeded) || refuses(needed) {
		t.Errorf("the gateway does not have just the port that was inherited (%v)", err)
	}
	testkit.Must(t, next.Release(":443"))
	if !refuses(needed) {
		t.Error("a port that was released is open")
	}
}

func TestPortsCloseWithoutAnAgent(t *testing.T) {
	g := open(t, serveAt(t, gateway.Pace{TakeOver: time.Minute, Absence: time.Millisecond}))
	address := keep(t, g, ":443")
	testkit.Must(t, g.Close())
	testkit.Await(t, "the port is closed", func() bool { return refuses(address) })
}
