package gateway

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// This file has both halves of keeping a port of the machine open while its agent restarts.

// keptPrefix begins the keys of the machine's sockets in server.sockets.
const keptPrefix = "node "

// Keep gives the gateway a duplicate of l under a name.
func (g *client) Keep(name string, l *net.TCPListener) error {
	raw, err := l.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Control(func(fd uintptr) { _, failed = g.send("keep "+keptPrefix+name, unix.UnixRights(int(fd))) })
	return errors.Join(err, failed)
}

// Inherit returns the listener that an earlier agent has given the gateway under that name.
func (g *client) Inherit(name string) (net.Listener, error) {
	f, err := g.request("inherit " + keptPrefix + name)
	if err != nil {
		return nil, fmt.Errorf("cannot inherit listener %s from the gateway container: %w", name, err)
	}
	defer f.Close()
	return net.FileListener(f)
}

// Release closes the gateway's duplicate of the named listener or, for "", of all that this agent has neither kept nor inherited.
func (g *client) Release(name string) error {
	_, err := g.request("release " + keptPrefix + name)
	return err
}

// doKept executes a request about a socket of the machine, as do does. It owns sent, the socket that has come with the request, or nil.
func (s *server) doKept(agent int, verb, what string, sent *os.File) (fd int, err error) {
	if sent != nil {
		defer sent.Close()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.sockets[what]
	switch {
	case verb == "keep" && sent != nil:
		raw, err := sent.SyscallConn() // Fd would make the socket block, also for the agent
		if err != nil {
			return -1, err
		}
		var failed error
		err = raw.Control(func(own uintptr) { fd, failed = unix.FcntlInt(own, unix.F_DUPFD_CLOEXEC, 0) })
		if err = errors.Join(err, failed); err == nil {
			s.closeKept(func(key string, _ *socket) bool { return key == what })
			s.sockets[what] = &socket{fd: fd, agent: agent}
		}
		return -1, err
	case verb == "inherit" && k != nil:
		k.agent = agent
		return unix.FcntlInt(uintptr(k.fd), unix.F_DUPFD_CLOEXEC, 0)
	case verb == "release":
		s.closeKept(func(key string, k *socket) bool { return key == what || what == keptPrefix && k.agent != agent })
		return -1, nil
	}
	return -1, errors.New("there is no such socket")
}

// closeKept closes the sockets of the machine for which the function returns true. The caller holds s.mu.
func (s *server) closeKept(which func(key string, k *socket) bool) {
	for key, k := range s.sockets {
		if strings.HasPrefix(key, keptPrefix) && which(key, k) {
			unix.Close(k.fd)
			delete(s.sockets, key)
		}
	}
}

// readMessage reads one message into text, and returns its length and the socket that has come with it, or nil.
func readMessage(c *net.UnixConn, text []byte) (n int, socket *os.File, err error) {
	rights := make([]byte, unix.CmsgSpace(4))
	n, m, _, _, err := c.ReadMsgUnix(text, rights)
	if err != nil || m == 0 {
		return n, nil, err
	}
	messages, err := unix.ParseSocketControlMessage(rights[:m])
	if err != nil || len(messages) == 0 {
		return n, nil, err
	}
	fds, err := unix.ParseUnixRights(&messages[0])
	if err != nil || len(fds) == 0 {
		return n, nil, err
	}
	for _, more := range fds[1:] {
		unix.Close(more)
	}
	return n, os.NewFile(uintptr(fds[0]), "gateway"), nil // it does not block, so it works with deadlines
}
