package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

const unixScheme = "unix://"

// socketMode is the file mode of the API's Unix socket: its owner and its group may use it.
const socketMode = 0o660

// ParseAddress returns the address to serve the API on: HOST:PORT or unix:///PATH. It
// must be an address of this machine.
func ParseAddress(s string) (string, error) {
	if strings.Contains(s, ",") {
		return s, errors.New("an agent can listen on only one address")
	}
	if path, ok := strings.CutPrefix(s, unixScheme); ok {
		if !filepath.IsAbs(path) {
			return s, errors.New("the socket path must be absolute, such as unix:///run/orch.sock")
		}
		return unixScheme + filepath.Clean(path), nil
	}
	addr := strings.TrimSuffix(strings.TrimPrefix(strings.TrimPrefix(s, "https://"), "http://"), "/")
	host, _, err := net.SplitHostPort(addr)
	if err != nil || strings.Contains(addr, "/") {
		return s, errors.New("expected HOST:PORT or unix:///PATH")
	}
	if !isOwn(host) {
		return s, fmt.Errorf("cannot listen on %s: not an address of this host", host)
	}
	return addr, nil
}

// apiPorts returns the TCP ports to which commands on this machine may send API tokens: the default port, and that of address.
func apiPorts(address string) (ports []int) {
	for _, at := range []string{console.DefaultAPI, address} {
		_, text, _ := net.SplitHostPort(at) // a socket has none
		if port, err := strconv.Atoi(text); err == nil {
			ports = append(ports, port)
		}
	}
	return ports
}

// IsLocalOnly reports whether only this machine can reach the API at an address.
func IsLocalOnly(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	return strings.HasPrefix(address, unixScheme) || host == "localhost" || ip != nil && ip.IsLoopback()
}

// isOwn reports whether host names this machine. If the machine's addresses cannot be listed, it returns true and leaves the error
// to listening.
func isOwn(host string) bool {
	var ips []netip.Addr
	if ip, err := netip.ParseAddr(host); err == nil {
		ips = append(ips, ip)
	} else if host != "" && host != "localhost" {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		ips, err = net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		if err != nil {
			return false
		}
	}
	own, err := net.InterfaceAddrs()
	if err != nil || len(ips) == 0 {
		return true
	}
	return slices.ContainsFunc(ips, func(ip netip.Addr) bool {
		ip = ip.Unmap().WithZone("")
		return ip.IsLoopback() || ip.IsUnspecified() || slices.ContainsFunc(own, func(a net.Addr) bool {
			n, ok := a.(*net.IPNet)
			return ok && n.IP.Equal(ip.AsSlice())
		})
	})
}

// listen opens the listener of the API.
func listen(address string) (net.Listener, error) {
	path, isUnix := strings.CutPrefix(address, unixScheme)
	if isUnix {
		l, err := listenUnix(path)
		if err != nil {
			return nil, fmt.Errorf("cannot listen for the API on %s: %w", path, err)
		}
		return l, nil
	}
	l, err := net.Listen("tcp", address)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		host, port, _ := net.SplitHostPort(address)
		return nil, fmt.Errorf("port %s/tcp on %s is in use by another program (maybe an orch agent); set a different port with --api or --ports", port, host)
	case err != nil:
		return nil, fmt.Errorf("cannot listen for the API on %s: %w", address, err)
	}
	return l, nil
}

// listenUnix opens a socket for its owner and group.
func listenUnix(path string) (net.Listener, error) { return listenWithMode(path, socketMode) }

// listenWithMode listens on a Unix socket with the given file mode. It replaces a socket that a dead agent has left at path, but no
// other file.
func listenWithMode(path string, mode fs.FileMode) (net.Listener, error) {
	if err := checkSocketDir(filepath.Dir(path)); err != nil {
		return nil, err
	}
	if err := removeDeadSocket(path); err != nil {
		return nil, err
	}
	old := syscall.Umask(0o777 &^ int(mode)) // or anybody could connect before Chmod
	l, err := net.Listen("unix", path)
	syscall.Umask(old)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, mode); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// checkSocketDir refuses a directory in which other users could replace the socket.
func checkSocketDir(dir string) error {
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("directory %s does not exist; create it, or choose another socket with --api", dir)
	case err != nil:
		return err
	case !info.IsDir():
		return fmt.Errorf("%s is not a directory", dir)
	case info.Mode().Perm()&0o002 != 0 && info.Mode()&os.ModeSticky == 0:
		return fmt.Errorf("directory %s is world-writable, so any user could replace the socket; choose another directory", dir)
	}
	if st, ok := info.Sys().(*syscall.Stat_t); ok && st.Uid != 0 && int(st.Uid) != os.Geteuid() {
		return fmt.Errorf("directory %s belongs to another user; choose a directory owned by you or by root", dir)
	}
	return nil
}

// removeDeadSocket removes a socket on which nobody listens.
func removeDeadSocket(path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode()&os.ModeSocket == 0:
		return errors.New("the file already exists and is not a socket; choose another path with --api")
	}
	c, err := net.DialTimeout("unix", path, time.Second)
	switch {
	case err == nil:
		_ = c.Close()
		return errors.New("the socket is in use by another program (maybe an orch agent); choose another path with --api")
	case errors.Is(err, syscall.ECONNREFUSED):
		return os.Remove(path)
	}
	return err
}

// localSocketMode lets only root and the agent's user connect to [console.LocalSocket]. They can read the token beside it anyway.
const localSocketMode = 0o600

// listenLocal opens the API's Unix socket in the data directory. It returns nil if the API is on loopback and so needs none, or if
// the socket cannot be opened, since the node works without it.
func (a *agent) listenLocal() net.Listener {
	path := a.dir.File(console.LocalSocket)
	if a.API == unixScheme+path {
		return nil
	}
	if IsLocalOnly(a.API) && !strings.HasPrefix(a.API, unixScheme) {
		_ = removeDeadSocket(path) // commands ignore one that stays
		return nil
	}
	l, err := listenWithMode(path, localSocketMode)
	if err != nil {
		a.Log.WithError(err).WithField("file", path).
			Warn("failed to open the local API socket; set ORCH_API and ORCH_TOKEN for commands on this host, or choose another --data-dir")
		return nil
	}
	return l
}
