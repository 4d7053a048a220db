package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// Connect returns how long it takes to open a TCP connection from one node's network namespace to the gossip port of another. That
// includes the time to start a shell.
func Connect(ctx context.Context, from, to *Node) (time.Duration, error) {
	began := time.Now()
	err := runIn(ctx, from.ns.pid(), "", "bash", "-c", fmt.Sprintf("exec 3<>/dev/tcp/%s/%d", to.dialAddr(), to.Base+1))
	return time.Since(began), err
}

// maxFrame is the size in bytes of the buffer for one Ethernet frame, more than any link of a lab can carry.
const maxFrame = 1 << 16

// maxQueued is how many frames can wait on a slow link in each direction. Further ones are dropped, as on a real link.
const maxQueued = 10000

// A delay holds back what passes a port of a switch. The port's link leads through two TAP devices, between
// which this program copies frames. That works without the kernel's netem.
type delay struct {
	taps      [2]*os.File
	roundTrip atomic.Int64 // a time.Duration
}

// slow adds the duration by to every round trip through a port, in place of any earlier delay; 0 removes the delay.
func (s *Switch) slow(ctx context.Context, port string, by time.Duration) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if by <= 0 {
		return s.unslow(ctx, port)
	}

	// Rebuilding a delay would make the link fast for a moment, and TCP remembers its shortest round trip.
	if d := s.delays[port]; d != nil {
		d.roundTrip.Store(int64(by))
		return nil
	}

	outer, inner := port+"-out", port+"-in"
	d := &delay{}
	d.roundTrip.Store(int64(by))
	for i, name := range []string{outer, inner} {
		tap, err := openTap(s.ns.pid(), name)
		if err != nil {
			return errors.Join(err, d.close())
		}
		d.taps[i] = tap
	}
	script := fmt.Sprintf(`ip link add %[1]s-slow type bridge; ip link set %[1]s-slow up
		ip link set %[2]s master %[1]s-slow up; ip link set %[3]s master switch up
		ip link set dev %[1]s master %[1]s-slow`, port, outer, inner)
	if err := s.ns.shell(ctx, script); err != nil {
		return errors.Join(err, d.close())
	}
	go d.copyFrames(d.taps[0], d.taps[1])
	go d.copyFrames(d.taps[1], d.taps[0])
	s.delays[port] = d
	return nil
}

// unslow removes the delay from a port, if it has one. The caller holds s.mu.
func (s *Switch) unslow(ctx context.Context, port string) error {
	d := s.delays[port]
	if d == nil {
		return nil
	}
	delete(s.delays, port)
	return errors.Join(s.ns.shell(ctx, fmt.Sprintf("ip link set dev %[1]s master switch; ip link del %[1]s-slow", port)), d.close())
}

// close removes the TAP devices of the delay.
func (d *delay) close() error {
	var errs []error
	for _, tap := range d.taps {
		if tap != nil {
			errs = append(errs, tap.Close())
		}
	}
	return errors.Join(errs...)
}

// copyFrames copies Ethernet frames from one TAP device to another, each delayed by half the round trip, until one of the devices is closed.
func (d *delay) copyFrames(from io.Reader, to io.Writer) {
	type frame struct {
		data []byte
		due  time.Time
	}
	queue := make(chan frame, maxQueued)
	defer close(queue)
	go func() {
		for f := range queue {
			<-time.After(time.Until(f.due))
			if _, err := to.Write(f.data); errors.Is(err, os.ErrClosed) {
				return
			}
		}
	}()
	for buf := make([]byte, maxFrame); ; {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		hold := time.Duration(d.roundTrip.Load()) / 2
		select {
		case queue <- frame{append([]byte(nil), buf[:n]...), time.Now().Add(hold)}:
		default:
		}
	}
}

// openTap makes a TAP device in the network namespace of a process. It lasts until the file is closed.
func openTap(pid int, name string) (*os.File, error) {
	var fd int
	err := inNetworkOf(pid, func() (err error) {
		fd, err = newTap(name)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("create the device %s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

func newTap(name string) (fd int, err error) {
	fd, err = unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return 0, fmt.Errorf("open /dev/net/tun: %w", err)
	}
	req, err := unix.NewIfreq(name)
	if err == nil {
		req.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, req)
	}
	if err != nil {
		unix.Close(fd)
	}
	return fd, err
}
