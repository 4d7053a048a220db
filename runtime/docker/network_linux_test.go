package docker_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	goruntime "runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
)

// notStarted stands for the gateway's program where a fake engine starts none. The test itself is no static
// program when it looks for races.
const notStarted = "network_linux_test.go"

// TestNewHostname renames the machine while the agent runs.
func TestNewHostname(t *testing.T) {
	f := newFake(t)
	d := f.open(t, docker.Config{Gateway: t.TempDir(), GatewayProgram: notStarted})
	testkit.Must(t, d.Check(t.Context()))
	result := make(chan error)
	go func() {
		goruntime.LockOSThread() // for good: the thread with the other name ends with this function
		if err := errors.Join(unix.Unshare(unix.CLONE_NEWUTS), unix.Sethostname([]byte("renamed"))); err != nil {
			result <- err
			return
		}
		_, err := d.OpenNetwork(t.Context())
		result <- err
	}()
	switch err := <-result; {
	case errors.Is(err, unix.EPERM):
		testkit.Need(t, "CAP_SYS_ADMIN, to rename a machine", err)
	case err == nil || errors.Is(err, runtime.ErrNoNetwork):
		t.Errorf("OpenNetwork: %v, want the error of an engine that makes no network", err)
	}
}

// inNetwork calls do on a thread in the network of a process. It skips the test without the right to do so.
func inNetwork(t *testing.T, pid int, do func() error) {
	t.Helper()
	result := make(chan error)
	go func() {
		goruntime.LockOSThread() // for good, as above
		f, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", pid))
		if err == nil {
			defer f.Close()
			err = unix.Setns(int(f.Fd()), unix.CLONE_NEWNET)
		}
		if err == nil {
			err = do()
		}
		result <- err
	}()
	if err := <-result; errors.Is(err, os.ErrPermission) {
		testkit.Need(t, "CAP_SYS_ADMIN, to enter the network of a container", err)
	} else if err != nil {
		t.Fatal(err)
	}
}

// TestNextGateway has a task that knows the last gateway connect through the next one.
func TestNextGateway(t *testing.T) {
	r := newNetRig(t)
	client := r.start(t, r.task("client", "sleep"))
	connect := func() {
		t.Helper()
		r.listen(t, 5432, "hello")
		inNetwork(t, client.PID, func() error {
			c, err := net.DialTimeout("tcp", netip.AddrPortFrom(r.db, 5432).String(), 10*time.Second)
			if err == nil {
				c.Close()
			}
			return err
		})
	}
	connect()
	testkit.Must(t, r.cli.ContainerKill(t.Context(), docker.NetworkName(r.cluster, node)+"-gateway", "KILL"))
	<-r.gateway.Done()
	other := r.start(t, r.task("other", "sleep")) // it gets the last gateway's own address
	r.restart(t)
	r.stop(t, other.ID)
	connect()
	r.stop(t, client.ID)
}

// newFakeWithNetwork returns an engine of that version that has the node's network and the gateway's image, but no gateway.
func newFakeWithNetwork(t *testing.T, version string) (f *fakeEngine, network string) {
	f, network = newFake(t), docker.NetworkName("c", node)
	f.version = version
	f.handle("GET /networks/"+
		network, http.StatusOK,
		fmt.Sprintf(`{"Labels":{"orch.network.cluster":"c","orch.network.node":%q},"IPAM":{"Config":[{"Subnet":"172.18.0.0/20"}]}}`, node))
	f.handle("GET /containers/"+network+"-gateway/json", http.StatusNotFound, `{"message":"No such container"}`)
	f.handle("GET /images/{name}/json", http.StatusOK, `{}`)
	return f, network
}

// TestGatewayOfLaterEngines has engines that take the MAC address of a container in two ways.
func TestGatewayOfLaterEngines(t *testing.T) {
	given := map[string]string{}
	for _, version := range []string{"1.43", "1.44"} {
		f, name := newFakeWithNetwork(t, version)
		asked := f.creates(t, http.StatusInternalServerError)
		if _, err := f.open(t, docker.Config{Gateway: t.TempDir(), GatewayProgram: notStarted}).OpenNetwork(t.Context()); err == nil {
			t.Error("OpenNetwork works without a gateway")
		}
		given[version] = asked.MacAddress
		if own := asked.NetworkingConfig.EndpointsConfig[name]; own != nil {
			given[version] += own.MacAddress
		}
	}
	if got := given["1.44"]; len(got) != len("02:00:00:00:00:00") || got != given["1.43"] {
		t.Errorf("the MAC addresses are %q, want the same for both", given)
	}
}

// TestGatewaySettings has engines that want the settings of the kernel in two ways, and a kernel that lacks one.
func TestGatewaySettings(t *testing.T) {
	for version, want := range map[string]string{
		"1.45": "all.arp_ignore=0 eth0.arp_ignore=0 ", "1.46": "all.arp_ignore=0 net.ipv4.conf.IFNAME.arp_ignore=0",
	} {
		f, name := newFakeWithNetwork(t, version)
		f.handle("DELETE /containers/"+fakeID, http.StatusNoContent, "")
		f.handle("GET /containers/"+fakeID+"/json", http.StatusOK, `{"State":{"Status":"created"},"Config":{}}`)
		asked := f.creates(t, http.StatusCreated)
		f.mux.HandleFunc("POST /containers/"+fakeID+"/start", func(w http.ResponseWriter, _ *http.Request) {
			message := "something else"
			if asked.HostConfig.Sysctls["net.ipv4.tcp_tw_reuse"] != "" {
				message = "OCI runtime create failed: open /proc/sys/net/ipv4/tcp_tw_reuse: no such file or directory"
			}
			reply(w, http.StatusInternalServerError, fmt.Sprintf(`{"message":%q}`, message))
		})
		_, err := f.open(t, docker.Config{Gateway: t.TempDir(), GatewayProgram: notStarted}).OpenNetwork(t.Context())
		if !errors.Is(err, runtime.ErrNoGateway) || !strings.HasSuffix(err.Error(), "something else") ||
			f.count(version+" POST /containers/create") != 2 {
			t.Errorf("with an engine of %s: %v after %q, want a second start without what the kernel lacks", version, err, f.seen)
		}
		got := ""
		for _, of := range []string{"all", "eth0"} {
			if v, ok := asked.HostConfig.Sysctls["net.ipv4.conf."+of+".arp_ignore"]; ok {
				got += of + ".arp_ignore=" + v + " "
			}
		}
		got += asked.NetworkingConfig.EndpointsConfig[name].DriverOpts["com.docker.network.endpoint.sysctls"]
		if got != want {
			t.Errorf("with an engine of %s: the settings are %q, want %q", version, got, want)
		}
	}
}

// TestShortConnections has a gateway with four ports for connections to tasks. Clients of a task must not have to
// wait for a minute until the ports of the last ones are free.
func TestShortConnections(t *testing.T) {
	r := newNetRig(t)
	server := r.start(t, r.task("server", "serve", "8080"))
	in := r.inspect(t, docker.NetworkName(r.cluster, node)+"-gateway")
	inNetwork(t, in.State.Pid, func() error {
		return os.WriteFile("/proc/sys/net/ipv4/ip_local_port_range", []byte("50000 50003"), 0)
	})
	for i := range 6 {
		testkit.Await(t, fmt.Sprintf("connection %d", i+1), func() bool {
			c, err := r.gateway.Dial(t.Context(), netip.AddrPort{}, netip.AddrPortFrom(server.Address, 8080))
			if err == nil {
				err = c.Close()
			}
			return err == nil
		})
	}
	r.stop(t, server.ID)
}

// TestGatewayEndsAtOnce has the engine stop the gateway just after it has answered. That says nothing about the
// network, which has to stay.
func TestGatewayEndsAtOnce(t *testing.T) {
	f := newFake(t)
	folder, err := os.MkdirTemp("", "gw")
	testkit.Must(t, err)
	defer os.RemoveAll(folder)
	testkit.Must(t, os.Mkdir(filepath.Join(folder, "run"), 0o700))
	l, err := net.ListenUnix("unixpacket", &net.UnixAddr{Name: filepath.Join(folder, "run", "socket"), Net: "unixpacket"})
	testkit.Must(t, err)
	defer l.Close()
	connected := make(chan net.Conn, 1)
	go func() {
		c, err := l.Accept()
		if err == nil {
			_, err = c.Write([]byte("orch-gateway-2 172.18.8.0/21"))
		}
		if err != nil {
			t.Error(err)
		}
		connected <- c
	}()
	name := docker.NetworkName("c", node)
	labels := fmt.Sprintf(`{"orch.network.cluster":"c","orch.network.node":%q}`, node)
	f.handle("GET /networks/"+name, http.StatusOK, fmt.Sprintf(`{"Id":"net","Labels":%s,"IPAM":{"Config":[{"Subnet":"172.18.0.0/20"}]}}`,
		labels))
	inspected := 0
	f.mux.HandleFunc("GET /containers/"+name+"-gateway/json", func(w http.ResponseWriter, _ *http.Request) {
		inspected++
		if inspected == 2 {
			(<-connected).Close()
		}
		fmt.Fprintf(w, `{"Id":%q,"State":{"Running":true},"Config":{"Image":"orch-gateway:1","Labels":%s}}`, fakeID, labels)
	})
	d := f.open(t, docker.Config{Gateway: folder, GatewayProgram: notStarted})
	if _, err := d.OpenNetwork(t.Context()); err == nil || errors.Is(err, runtime.ErrNoNetwork) {
		t.Errorf("OpenNetwork: %v, want an error after which it is called again", err)
	}
	if f.saw("1.41 DELETE /containers/" + fakeID) {
		t.Error("the gateway was removed")
	}
}
