package presence

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"syscall"
)

// CheckPort returns an error if the TCP or UDP port cannot be bound now. network is "tcp" or "udp",
// and flag is the option with which the user can choose another port; the error names it. Port 0 is
// always free.
func CheckPort(ctx context.Context, network, bind string, port int, flag string) error {
	if port == 0 {
		return nil
	}
	addr := net.JoinHostPort(bind, strconv.Itoa(port))
	var err error
	if network == "udp" {
		var c net.PacketConn
		c, err = (&net.ListenConfig{}).ListenPacket(ctx, network, addr)
		if err == nil {
			return c.Close()
		}
	} else {
		var l net.Listener
		l, err = (&net.ListenConfig{}).Listen(ctx, network, addr)
		if err == nil {
			return l.Close()
		}
	}
	what := fmt.Sprintf("port %d/%s", port, network)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%s is in use by another program: choose %s", what, flag)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%s requires root privileges: choose %s above 1023", what, flag)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%s: this host has no address %s: choose another --bind", what, bind)
	}
	return fmt.Errorf("%s: %w", what, err)
}

// bindError explains why the gossip port could not be bound. memberlist's error is only text, so it
// tries to bind the ports again.
func (m *Membership) bindError(ctx context.Context, bindErr error) error {
	for _, network := range []string{"tcp", "udp"} {
		if err := CheckPort(ctx, network, m.cfg.Bind, m.cfg.Port, "--gossip-port"); err != nil {
			return err
		}
	}
	return fmt.Errorf("cannot bind the gossip port: %w", bindErr)
}
