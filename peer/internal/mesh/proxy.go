package mesh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
)

// connect connects a client to a task. The task sees the client as its source or, if the job asks for that, reads
// its address in front of what the client sends.
func (n *Names) connect(ctx context.Context, client net.Conn, user string, t target) (Conn, error) {
	from, _ := client.RemoteAddr().(*net.TCPAddr)
	if !t.proxy {
		return n.reach(ctx, Client{user, from.AddrPort()}, t)
	}
	task, err := n.reach(ctx, Client{User: user}, t) // the source is the gateway then, so that servers can trust it
	if err != nil {
		return nil, err
	}
	to, _ := client.LocalAddr().(*net.TCPAddr)
	if _, err := io.WriteString(task, proxyLine(from.AddrPort(), to.AddrPort())); err != nil {
		return nil, errors.Join(err, task.Close())
	}
	return task, nil
}

// proxyLine returns the line that names a client in version 1 of the PROXY protocol. All servers with that protocol
// read this version.
func proxyLine(from, to netip.AddrPort) string {
	family, source, target := "TCP4", from.Addr().Unmap(), to.Addr().Unmap()
	if source.Is6() {
		family, source, target = "TCP6", source.WithZone(""), target.WithZone("")
	}
	return fmt.Sprintf("PROXY %s %s %s %d %d\r\n", family, source, target, from.Port(), to.Port())
}
