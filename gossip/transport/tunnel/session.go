package tunnel

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Session proxies the datagrams of one sender to a task, and the task's replies. Sends and receives may be
// concurrent.
type Session interface {
	// Send sends datagrams one after the other. It may wait for a slow link, but not for the task.
	Send(datagrams ...[]byte) error
	// Receive waits for a datagram.
	Receive() ([]byte, error)
	// Close ends the session. It does not block, and makes all other calls return.
	Close() error
}

// maxDatagram is more than a datagram can have over IPv4, in bytes.
const maxDatagram = 1<<16 - 1

// DialSession opens a UDP session with a port of a task on another node. It takes at most 2 s, and its errors are
// those of [Tunnel.Dial]. The caller has to bound the number of open sessions: beyond [MaxSessions], they are
// reset.
func (t *Tunnel) DialSession(ctx context.Context, node peer.ID, task string, port uint16) (Session, error) {
	if len(task) > maxTaskID {
		return nil, fmt.Errorf("cannot send to task %.80q: the ID must be at most %d bytes", task, maxTaskID)
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	s, err := t.dialTask(ctx, node, sessionProtocol, request(task, port))
	if err != nil {
		return nil, err
	}
	return streamSession{s}, nil
}

// streamSession is a Session over a libp2p stream. Each datagram is preceded by its length in two bytes.
type streamSession struct{ network.Stream }

func (f streamSession) Send(datagrams ...[]byte) error {
	var all []byte // one packet of the data connection for many small datagrams
	for _, d := range datagrams {
		all = append(binary.BigEndian.AppendUint16(all, uint16(len(d))), d...)
	}
	_, err := f.Write(all)
	return err
}

func (f streamSession) Receive() ([]byte, error) {
	var size [2]byte
	if _, err := io.ReadFull(f, size[:]); err != nil {
		return nil, err
	}
	d := make([]byte, binary.BigEndian.Uint16(size[:]))
	_, err := io.ReadFull(f, d)
	return d, err
}

func (f streamSession) Close() error {
	reset(f.Stream)
	return nil
}

// socketSession is a Session with a task of this node, over a connected UDP socket.
type socketSession struct {
	*net.UDPConn
	raw syscall.RawConn
}

// NewSession returns a session on a connected *net.UDPConn. After an error, c is closed. Datagrams to a port on
// which nobody listens yet are lost, and do not end the session.
func NewSession(c net.Conn) (Session, error) {
	udp, ok := c.(*net.UDPConn)
	if !ok {
		return nil, errors.Join(fmt.Errorf("a connection of type %T does not support datagrams", c), c.Close())
	}
	raw, err := udp.SyscallConn()
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return socketSession{udp, raw}, nil
}

func (f socketSession) Send(datagrams ...[]byte) error {
	for _, d := range datagrams {
		_, err := f.Write(d)
		if errors.Is(err, syscall.ECONNREFUSED) { // the error is about an earlier datagram, and this one was not sent
			_, err = f.Write(d)
		}
		if err != nil && !errors.Is(err, syscall.ECONNREFUSED) {
			return err
		}
	}
	return nil
}

// readBuffers pools the buffers for reading datagrams. A session takes one only when a datagram has arrived, since
// thousands may be waiting.
var readBuffers = sync.Pool{New: func() any { return new([maxDatagram]byte) }}

func (f socketSession) Receive() (d []byte, err error) {
	read := func(fd uintptr) (done bool) {
		buf := readBuffers.Get().(*[maxDatagram]byte)
		defer readBuffers.Put(buf)
		n, fault := syscall.Read(int(fd), buf[:])
		d, err = append([]byte{}, buf[:max(n, 0)]...), fault
		return !errors.Is(fault, syscall.EAGAIN)
	}
	for {
		if err := f.raw.Read(read); err != nil {
			return nil, err
		}
		if !errors.Is(err, syscall.ECONNREFUSED) && !errors.Is(err, syscall.EINTR) {
			return d, err
		}
	}
}

// joinSessions copies between a and b until one of them or ctx ends, and closes both.
func joinSessions(ctx context.Context, a, b Session) {
	end := func() { _, _ = a.Close(), b.Close() }
	defer context.AfterFunc(ctx, end)()
	copyAll := func(to, from Session) {
		defer end()
		for {
			d, err := from.Receive()
			if err != nil || to.Send(d) != nil {
				return
			}
		}
	}
	var back sync.WaitGroup
	back.Go(func() { copyAll(a, b) })
	copyAll(b, a)
	back.Wait()
}
