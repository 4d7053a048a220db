package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/runtime"
)

// A holder decides about the clients of ports without a listener, whose SYNs wait in a netfilter queue. A SYN that it releases unchanged is
// refused by the kernel. One that it marks goes to a transparent listener, which accepts for any address and port.
//
// The gateway's program takes no part, so this also works with the gateways of earlier releases.
type holder struct {
	listener net.Listener
	port     uint16 // of the listener; also the number of the queue, so two agents never share one
	queue    synQueue
	waiting  sync.Map // from the flow of each held client to the chan net.Conn that gets its connection
	running  sync.WaitGroup
}

// A flow identifies a TCP connection.
type flow struct{ from, to netip.AddrPort }

// Hold implements [runtime.Gateway].
func (g *client) Hold(serve func(runtime.HeldClient)) (io.Closer, error) {
	socket, err := g.request("socket tcp")
	if err != nil {
		return nil, err
	}
	defer socket.Close()

	var namespace int
	err = control(socket, func(fd int) (err error) {
		namespace, err = unix.IoctlRetInt(fd, unix.SIOCGSKNS)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot enter the gateway's network namespace, which requires root: %w", err)
	}
	defer unix.Close(namespace)

	if err := control(socket, listenTransparently); err != nil {
		return nil, err
	}
	listener, err := net.FileListener(socket)
	if err != nil {
		return nil, err
	}
	h := &holder{listener: listener, port: addrPort(listener.Addr()).Port()}
	h.queue, err = openQueue(namespace, h.port)
	if err != nil {
		listener.Close()
		return nil, fmt.Errorf("cannot open a netfilter queue, which needs the kernel module nfnetlink_queue: %w", err)
	}
	if err := writeHoldRules(namespace, g.addresses, h.port); err != nil {
		h.Close()
		return nil, fmt.Errorf("cannot add nftables rules, which need the kernel modules nft_socket, nft_tproxy, nft_compat and xt_NFQUEUE: %w",
			err)
	}

	h.running.Go(h.acceptAll)
	h.running.Go(func() {
		h.queue.each(func(s syn) {
			h.running.Go(func() { h.decide(s, serve) })
		})
	})
	return h, nil
}

// listenTransparently listens on a free port of holdAddress.
func listenTransparently(fd int) error {
	return errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_IP, unix.IP_TRANSPARENT, 1),
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1), // or its connections would keep listeners from their ports
		unix.Bind(fd, sockaddr(netip.AddrPortFrom(holdAddress, 0))),
		unix.Listen(fd, backlog),
	)
}

// Close stops holding clients, and waits for those that are being served. The rules stay, and have no effect without the queue.
func (h *holder) Close() error {
	defer h.running.Wait()
	return errors.Join(h.queue.Close(), h.listener.Close())
}

// decide has serve accept or refuse the client that has sent s.
func (h *holder) decide(s syn, serve func(runtime.HeldClient)) {
	accepted := make(chan net.Conn)
	_, isRetransmission := h.waiting.LoadOrStore(s.flow, accepted)
	if isRetransmission {
		h.queue.release(s, verdictDrop, 0)
		return
	}

	serve(runtime.HeldClient{From: s.from, To: s.to, Accept: func(ctx context.Context) (net.Conn, error) {
		defer h.waiting.Delete(s.flow)
		ctx, cancel := context.WithTimeout(ctx, runtime.HoldTime)
		defer cancel()

		h.queue.release(s, verdictRepeat, markFor(h.port))
		select {
		case conn := <-accepted:
			return conn, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}})

	isRefused := h.waiting.CompareAndDelete(s.flow, accepted)
	if isRefused {
		h.queue.release(s, verdictPass, 0)
	}
}

// acceptAll passes each new connection to the call of Accept that waits for it, until h is closed.
func (h *holder) acceptAll() {
	for {
		conn, err := h.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // such as too many open files
			time.Sleep(50 * time.Millisecond) //nolint:forbidigo // no event announces a free file descriptor
			continue
		}

		entry, _ := h.waiting.Load(flow{addrPort(conn.RemoteAddr()), addrPort(conn.LocalAddr())})
		accepted, _ := entry.(chan net.Conn)
		go func() {
			select {
			case accepted <- conn:
			case <-time.After(runtime.HoldTime): // Accept has given up
				conn.Close()
			}
		}()
	}
}

func addrPort(a net.Addr) netip.AddrPort { return a.(*net.TCPAddr).AddrPort() }
