package reload

import (
	"encoding/json"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// folder has the files of this package in the data directory: the socket of the agent, and a file for each old one.
const folder = "reload"

// socketPath returns where the agent with that process ID waits for a successor. Scripts look for it to learn whether it can be reloaded.
func socketPath(dataDir string, pid int) string {
	return filepath.Join(dataDir, folder, strconv.Itoa(pid)+".sock")
}

// maxMessage is how many bytes a message may have.
const maxMessage = 64 << 10

// A Node is what an agent tells its successor of the node that it has released.
type Node struct {
	Boots []string `json:"boots,omitempty"` // those that have ended, and so are no clones
	Peers int      `json:"peers,omitempty"` // with how many other nodes it was connected

	// Denials are the connections that isolation cuts or would cut, counted since DenialsSince. Some may stay open in the old agent.
	Denials      []api.Denial `json:"denials,omitempty"`
	DenialsSince time.Time    `json:"denials_since,omitzero"`
}

// MaxDenials is how many denials fit into a message.
const MaxDenials = 250

// Listeners are TCP ports of the machine, by the address for which they were opened.
type Listeners map[string]*net.TCPListener

// Close closes all of them.
func (all Listeners) Close() {
	for _, l := range all {
		_ = l.Close() // it fails only if it is closed
	}
}

// A message is any of those in the comment of the package.
type message struct {
	Node

	PID      int    `json:"pid,omitempty"`
	Listener string `json:"listener,omitempty"`
}

// send sends m, and l unless that is nil.
func send(c *net.UnixConn, m message, l *net.TCPListener) error {
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	if l == nil {
		_, err = c.Write(text)
		return err
	}
	raw, err := l.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Control(func(fd uintptr) { _, _, failed = c.WriteMsgUnix(text, syscall.UnixRights(int(fd)), nil) })
	return errors.Join(err, failed)
}

// receive is the opposite of send.
func receive(c *net.UnixConn) (m message, l *net.TCPListener, err error) {
	text := make([]byte, maxMessage)
	rights := make([]byte, syscall.CmsgSpace(4))
	n, rightsSize, _, _, err := c.ReadMsgUnix(text, rights)
	if err != nil {
		return m, nil, err
	}
	if err := json.Unmarshal(text[:n], &m); err != nil || rightsSize == 0 {
		return m, nil, err
	}
	l, err = listenerIn(rights[:rightsSize])
	return m, l, err
}

var errNoListener = errors.New("the file descriptor in the message is not a TCP listener")

// listenerIn returns the listener in the control message rights.
func listenerIn(rights []byte) (*net.TCPListener, error) {
	controls, err := syscall.ParseSocketControlMessage(rights)
	if err != nil || len(controls) != 1 {
		return nil, errNoListener
	}
	fds, err := syscall.ParseUnixRights(&controls[0])
	if err != nil || len(fds) != 1 {
		return nil, errNoListener
	}
	f := os.NewFile(uintptr(fds[0]), "listener")
	defer f.Close()
	l, err := net.FileListener(f)
	if err != nil {
		return nil, err
	}
	tcp, ok := l.(*net.TCPListener)
	if !ok {
		return nil, errors.Join(errNoListener, l.Close())
	}
	return tcp, nil
}
