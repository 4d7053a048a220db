package mesh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
)

// connect connects a client to a task. The task sees the client's address as the source (SNAT) or, if the job asks
// for that, reads it from a PROXY protocol header.
func (m *Mesh) connect(ctx context.Context, client net.Conn, user string, t target) (*link, error) {
	from, _ := client.RemoteAddr().(*net.TCPAddr)
	if !t.proxyHeader {
		return m.dialService(ctx, Client{user, from.AddrPort()}, t)
	}
	task, err := m.dialService(ctx, Client{User: user}, t) // the source is the gateway then, so that servers can trust it
	if err != nil {
		return nil, err
	}
	to, _ := client.LocalAddr().(*net.TCPAddr)
	if _, err := io.WriteString(task.Conn, proxyHeader(from.AddrPort(), to.AddrPort())); err != nil {
		task.Use.Fail()
		task.Use.End()
		return nil, errors.Join(err, task.Conn.Close())
	}
	return task, nil
}

// proxyHeader returns the line that names a client in version 1 of the PROXY protocol. All servers with that protocol
// read this version.
func proxyHeader(from, to netip.AddrPort) string {
	family := "TCP4"
	source := from.Addr().Unmap()
	target := to.Addr().Unmap()
	if source.Is6() {
		family = "TCP6"
		source = source.WithZone("")
		target = target.WithZone("")
	}
	return fmt.Sprintf("PROXY %s %s %s %d %d\r\n", family, source, target, from.Port(), to.Port())
}
